package motoserver

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"testing"
)

// Allow returns a policy that allows an action on all resources.
func Allow(action string) string {
	return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":%q,"Resource":"*"}]}`, action)
}

func (s *Server) callIAM(t *testing.T, action string, form url.Values) []byte {
	t.Helper()
	form.Set("Action", action)
	form.Set("Version", "2010-05-08")
	_, body := s.send(t, "iam", http.MethodPost, "/", http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}, form.Encode())
	return body
}

// NewUser creates an IAM user with a policy, and returns its access key.
func (s *Server) NewUser(t *testing.T, policy string) Keys {
	t.Helper()
	name := NewName()
	s.callIAM(t, "CreateUser", url.Values{"UserName": {name}})
	s.callIAM(t, "PutUserPolicy", url.Values{"UserName": {name}, "PolicyName": {name}, "PolicyDocument": {policy}})
	var keys Keys
	check(t, xml.Unmarshal(s.callIAM(t, "CreateAccessKey", url.Values{"UserName": {name}}), &keys))
	return keys
}

// Role is an IAM role.
type Role struct {
	ARN    string
	name   string
	server *Server
}

// NewRole creates a role with a trust policy and a permission policy.
func (s *Server) NewRole(t *testing.T, trust, permissions string) *Role {
	t.Helper()
	r := s.MissingRole()
	r.Create(t, trust, permissions)
	return r
}

// MissingRole returns a role that does not exist before its Create is called.
func (s *Server) MissingRole() *Role {
	name := NewName()
	return &Role{ARN: "arn:aws:iam::" + Account + ":role/" + name, name: name, server: s}
}

// Create creates a role from MissingRole.
func (r *Role) Create(t *testing.T, trust, permissions string) {
	t.Helper()
	r.server.callIAM(t, "CreateRole", url.Values{"RoleName": {r.name}, "AssumeRolePolicyDocument": {trust}})
	r.server.callIAM(t, "PutRolePolicy", url.Values{"RoleName": {r.name}, "PolicyName": {r.name}, "PolicyDocument": {permissions}})
}

// SetTrust replaces the role's trust policy.
func (r *Role) SetTrust(t *testing.T, trust string) {
	t.Helper()
	r.server.callIAM(t, "UpdateAssumeRolePolicy", url.Values{"RoleName": {r.name}, "PolicyDocument": {trust}})
}
