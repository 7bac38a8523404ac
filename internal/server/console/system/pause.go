package system

import (
	"net/http"
	"strings"

	"github.com/surehook/surehook/internal/server/console/kit/forms"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/status"
)

func pause(v *session.Visit) error {
	in := status.PauseInput{Reason: strings.TrimSpace(v.R.PostForm.Get("reason"))}
	if _, err := session.Call(v, v.Service.Status.Pause, status.PauseRequest{Body: &in}); err != nil {
		return err
	}
	return v.Redirect("/system")
}

func resume(v *session.Visit) error {
	if v.R.PostForm.Get("sure") != "yes" {
		return &forms.Problem{Status: http.StatusBadRequest, Detail: "Select the checkbox to confirm."}
	}
	if err := session.CallNoResult(v, v.Service.Status.Resume, apitypes.NoInput{}); err != nil {
		return err
	}
	return v.Redirect("/system?done=sending")
}
