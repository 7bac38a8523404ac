package console_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/surehook/surehook/internal/testkit"
)

// screenshotsEnv turns the optional screenshots on. The value "all" adds a dark and a
// narrow version of every page.
const screenshotsEnv = "SUREHOOK_TEST_SCREENSHOTS"

// picture saves a screenshot on request and in a full run. No assertion reads it.
func (b *tab) picture(name string) {
	b.t.Helper()
	if os.Getenv(screenshotsEnv) != "" || testkit.Full() {
		b.screenshot(name)
	}
}

// screenshot saves the whole page in artifacts/console.
func (b *tab) screenshot(name string) {
	b.t.Helper()
	if err := saveScreenshot(b.ctx, b.name, name); err != nil {
		b.t.Fatal(err)
	}
}

// screenshotFailure saves the last page of a failed test in artifacts/console/failures.
func (b *tab) screenshotFailure() {
	if !b.t.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(b.ctx, time.Minute)
	defer cancel()
	name := unsafeName.ReplaceAllString(strings.ToLower(b.t.Name()), "-")
	if err := saveScreenshot(ctx, "failures", name); err != nil {
		b.t.Logf("no screenshot of the failure: %v", err)
	}
}

func saveScreenshot(ctx context.Context, group, name string) error {
	png, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	if err != nil {
		return err
	}
	dir := filepath.Join("..", "..", "..", "artifacts", "console", group)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, name+".png"), png, 0o644)
}
