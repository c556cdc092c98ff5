package console

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"unicode/utf8"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/textfile"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func rollbackRoutes() []route {
	return []route{
		{"GET /changes/{id}/rollback", (*visit).rollBackChange},
		{"POST /changes/{id}/rollback", (*visit).rollBackChange},
	}
}

// maxRollbackForm leaves room for a file in UTF-16. A form of this size is parsed in memory, so no prompt reaches a disk.
const maxRollbackForm = 4 * api.MaxRollbackFile

type rollbackForm struct {
	Change   api.ChangeDetail
	Request  api.NewRollback
	Preview  *api.RollbackPreview
	Wrong    string
	Approval string // ID of the request that has to be approved first
}

// EncodePrompt returns the uploaded file for a hidden field, in which browsers would otherwise change the line ends.
func (d *rollbackForm) EncodePrompt() string {
	return base64.RawURLEncoding.EncodeToString([]byte(d.Request.EarlierPrompt))
}

// rollBackChange shows the form, then the preview, and then applies it. A preview is only ever the response to a POST,
// because it reads the lines of a prompt or sends the provider a request.
func (v *visit) rollBackChange() error {
	v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxRollbackForm)
	change, err := fetch(v, ops.Call(ops.GetChange, v.r.PathValue("id")))
	if err != nil {
		return err
	}
	d := &rollbackForm{Change: change}
	isSubmitted := v.r.Method == http.MethodPost
	if isSubmitted {
		d.Request.EarlierPrompt, d.Wrong = v.readEarlierPrompt()
	}
	d.Request.Change = change.ID
	d.Request.Org = strings.TrimSpace(v.r.FormValue("org"))
	d.Request.Reason = v.r.FormValue("reason")
	d.Request.Incident = strings.TrimSpace(v.r.FormValue("incident"))
	switch {
	case !isSubmitted, d.Wrong != "":
	case v.r.PostFormValue("apply") == "":
		d.Preview, err = fetchPointer(v, ops.Send(ops.PreviewRollback, d.Request))
	default:
		d.Request.Confirm = v.r.PostFormValue("confirm")
		var result api.Rollback
		result, err = send(v, ops.Send(ops.CreateRollback, d.Request))
		if err == nil {
			return v.goTo(linkToRollback(&result))
		}
	}
	if err != nil {
		d.Preview = nil
	}
	if waiting, isWaiting := errors.AsType[*client.Waiting](err); isWaiting {
		d.Approval = waiting.Approval.ID
	} else if p := correctable(err); p != nil {
		d.Wrong = "Nothing has changed. " + explained(p)
	} else if err != nil {
		return err
	}
	return v.show("rollback", "changes", "Roll back "+change.ID, d)
}

// linkToRollback returns the page of a rollback's correction, or the page of the change if there are several.
func linkToRollback(result *api.Rollback) string {
	if len(result.Corrections) == 1 {
		return kinds.Correction.Link(result.Corrections[0].ID)
	}
	return "/changes/" + url.PathEscape(result.Change.ID)
}

// readEarlierPrompt returns the text of the form's file, which is optional, or why it cannot be used.
func (v *visit) readEarlierPrompt() (text, wrong string) {
	unreadable := fmt.Sprintf("Andon cannot read the file. Choose a text file of at most %d KiB with the earlier prompt.", api.MaxRollbackFile>>10)
	file, _, err := v.r.FormFile("file")
	if errors.Is(err, http.ErrMissingFile) || errors.Is(err, http.ErrNotMultipart) {
		data, err := base64.RawURLEncoding.DecodeString(v.r.PostFormValue("earlier_prompt"))
		if err != nil || !utf8.Valid(data) {
			return "", unreadable
		}
		return string(data), ""
	}
	if err != nil {
		return "", unreadable
	}
	defer file.Close()
	data, err := io.ReadAll(textfile.NewReader(file))
	if err != nil || len(data) == 0 || len(data) > api.MaxRollbackFile {
		return "", unreadable
	}
	return string(data), ""
}
