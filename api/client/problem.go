package client

import (
	"cmp"
	"encoding/json/v2"
	"io"
	"net/http"
	"strconv"
	"strings"

	"andon/api"
)

// Problem is an error response of the control plane, a gateway or a proxy before them. It is
// api.Problem as far as clients can rely on it: any member can be missing, and gateways use
// param for the wrong field.
type Problem struct {
	Type     string   `json:"type,omitempty"`
	Title    string   `json:"title,omitempty"`
	Status   int      `json:"status,omitempty"`
	Detail   string   `json:"detail,omitempty"`
	Instance string   `json:"instance,omitempty"`
	Code     string   `json:"code,omitempty"`
	Param    string   `json:"param,omitempty"` // the wrong field, from gateways
	Field    string   `json:"field,omitempty"` // the wrong field, from the control plane
	Allowed  []string `json:"allowed,omitempty"`
	Hint     string   `json:"hint,omitempty"`

	Near   string      `json:"near,omitempty"`   // the allowed value that was probably meant
	Action *api.Action `json:"action,omitempty"` // Hint as data, if it is one command

	Warnings []api.Warning `json:"warnings,omitempty"` // the findings that need consent

	Protocol int `json:"-"` // from api.ProtocolHeader; 0 if the server states none
}

func (p *Problem) Error() string {
	text := cmp.Or(p.Detail, p.Title)
	if text == "" {
		text = http.StatusText(p.Status)
	}
	return text
}

// Where returns the name of the wrong field, or "".
func (p *Problem) Where() string {
	return cmp.Or(p.Param, p.Field)
}

// ReadProblem converts a response that is not 2xx into a Problem, whatever its format.
func ReadProblem(resp *http.Response) *Problem {
	data, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	p := &Problem{}
	if err := json.Unmarshal(data, p); err != nil || p.Error() == "" {
		text := []rune(strings.TrimSpace(string(data)))
		if len(text) > 300 {
			text = append(text[:299], '…')
		}
		p = &Problem{Detail: string(text)}
	}
	if p.Error() == "" {
		p.Detail = "The server responded with status " + resp.Status + "."
	}
	p.Status = resp.StatusCode
	p.Protocol, _ = strconv.Atoi(resp.Header.Get(api.ProtocolHeader))
	return p
}

// Unreached is the error of a request without an answer.
type Unreached struct {
	Err    error
	Unsure bool // it was sent, and may have been carried out
}

func (u *Unreached) Error() string { return u.Err.Error() }
func (u *Unreached) Unwrap() error { return u.Err }
