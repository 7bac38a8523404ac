package service

// The access tests are external, because they also call service/svix.
var (
	NewForTest      = newService
	NewPrincipal    = newPrincipal
	FailingReceiver = failingReceiver
	Invoke          = invoke
	Principals      = principals
	AcmeEvent       = acmeEvent
)

// AdmittedOperation returns the ID of the operation that c was last admitted to.
func AdmittedOperation(c *Principal) string { return c.admitted.ID }
