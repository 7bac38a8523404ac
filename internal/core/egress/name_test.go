package egress

import "testing"

func TestClusterAndMetadataNamesAreRefusedWithoutALookup(t *testing.T) {
	for _, host := range []string{"kubernetes.default", "kube-dns.kube-system", "api.payments", "10-0-0-1.default.pod", "db.ns.svc.cluster",
		"metadata.tencentyun.com", "api.metadata.cloud.ibm.com", "metadata.platformequinix.com", "vm.internal.cloudapp.net"} {
		if refusedName(host) == nil {
			t.Errorf("%s is accepted", host)
		}
	}
	for _, host := range []string{"metadata.example.com", "a.svc.example.com", "a.herokuapp.com", "a.workers.dev", "a.co.za", "a.co.ck", "www.ck", "a.com.np",
		"a.xn--p1ai", "a.execute-api.us-east-1.amazonaws.com", "a.lambda-url.us-east-1.on.aws", "a.run.app", "amazonaws.com", "a.us-east-1.amazonaws.com", "a.b.on.aws"} {
		if err := refusedName(host); err != nil {
			t.Errorf("%s: %v", host, err)
		}
	}
}
