package console_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

// visible waits until the elements are shown, or until they are hidden.
func (b *tab) visible(want bool, selectors ...string) {
	b.t.Helper()
	for _, selector := range selectors {
		b.wait(fmt.Sprintf(`!!document.querySelector(%q)?.checkVisibility() === %t`, selector, want))
	}
}

func TestBrowserConsoleDestination(t *testing.T) {
	t.Parallel()
	s, aws := awsSite(t)
	aws.trusted.Store(s.externalID("tenant_id=acme"), true)
	b := s.tab(t)
	b.name = "pages"
	b.dark(false)
	b.signIn(adminKey)
	b.open("/console/endpoints/new")
	b.click("#format-group > summary")
	b.click("#delivery-group > summary")
	b.click(".choice > summary")
	b.visible(true, "#http_method")
	const chooseProfile = `document.querySelector("#profile").value = %q`
	ask[string](b, fmt.Sprintf(chooseProfile, "pylota"))
	b.visible(false, "#to-sqs")
	ask[string](b, fmt.Sprintf(chooseProfile, ""))

	b.tick("#to-eventbridge")
	b.fill("#event_bus", "orders", "#url", busURL, "#region", "eu-west-1")
	b.visible(false, "#http_method", "#batch_max_events", "#success_statuses", "#preset", "#role_arn", "#auth-server", "#session_id")
	b.tick("#auth-role")
	b.fill("#role_arn", roleARN, "#tenant_id", "globex")
	b.see(s.externalID("tenant_id=globex"))
	const retype = `(f => (f.value = "acme", f.dispatchEvent(new Event("input", {bubbles: true})), !!document.querySelector("#external-id")))(document.querySelector("#tenant_id"))`
	if ask[bool](b, retype) {
		t.Error("the previous tenant's external ID is still shown")
	}
	b.see(s.externalID("tenant_id=acme"))
	b.see("arn:aws:events:eu-west-1:123456789012:event-bus/orders")
	b.visible(false, "#access_key_id")
	b.looks("the form with a role", "console-destination-new", true)

	b.press("Create and send a test")
	b.see("Test succeeded with a warning")
	b.looks("the new endpoint", "console-destination-created", true)
	b.look("/console"+s.latestAttempt(s.onlyEndpoint()), "console-destination-attempt", false)
	b.look("/console/endpoints", "console-destination-list", false)
	b.quiet()
}

func TestBrowserPortalDestination(t *testing.T) {
	t.Parallel()
	s, _ := awsSite(t)
	b := s.tab(t)
	b.name = "pages"
	b.dark(false)
	b.do(chromedp.Navigate(s.portalLink(`"theme":"light"`)))
	b.reveal(".side")
	b.open("/portal/endpoints/new")
	b.tick("#to-sqs")
	b.see("Queue URL")
	b.tick("#to-url")
	b.see("Endpoint URL")
	b.visible(false, "#access_key_id", "#region")
	b.tick("#to-s3")
	b.fill("#access_key_id", keyID, "#secret_access_key", keySecret, "#url", "https://s3.example.com/denied", "#region", "eu-west-1")
	b.see("arn:aws:s3:::denied/*")
	b.looks("the form with keys", "portal-destination-new", true)
	b.quiet()
	b.press("Create and send a test")
	b.see("allow s3:PutObject")
	b.looks("the failed test", "portal-destination-created", true)

	page := "/portal/endpoints/" + s.onlyEndpoint()
	b.look(page+"?tab=signing", "portal-destination-signing", false)
	b.open(page + "/edit")
	b.visible(false, "#http_method")
	b.fill("#url", bucketURL)
	b.press("Save")
	b.see("must be given again")
	b.looks("the refused edit", "portal-destination-edit", false)
	b.fill("#access_key_id", keyID, "#secret_access_key", keySecret)
	b.press("Save and send a test")
	b.see("Test succeeded")
}

func (b *tab) scripts(enabled bool) {
	b.t.Helper()
	b.do(func(ctx context.Context, at *chromedp.Target) (chromedp.Void, error) {
		_, err := cdp.Call(ctx, at, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: !enabled})
		return chromedp.Void{}, err
	})
}

func TestBrowserDestinationWithoutScripts(t *testing.T) {
	t.Parallel()
	s, _ := awsSite(t)
	b := s.tab(t)
	b.name = "pages"
	b.dark(false)
	b.signIn(adminKey)
	b.scripts(false)
	b.open("/console/endpoints/new")
	b.do(chromedp.Click(".choice > summary"), chromedp.Click("#to-sqs"), chromedp.WaitNotVisible("#url"), chromedp.Click(".continue"))
	b.fill("#region", "eu-west-1", "#url", queueURL, "#tenant_id", "acme", "#access_key_id", keyID, "#secret_access_key", keySecret)
	b.picture("console-destination-without-scripts")
	b.do(chromedp.SendKeys("#url", "\r"))
	b.reveal("#secret")

	b.open("/console/endpoints/" + s.onlyEndpoint() + "/edit")
	b.scripts(true) // axe needs them
	ask[string](b, `document.querySelector(".no-js button").formTarget = "_self"`)
	b.press("Show my policies")
	b.see("Set up access in AWS")
	b.see(s.externalID("tenant_id=acme"))
	b.looks("the page of policies", "console-destination-policies", false)
}
