package core

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/monitoring/incident"
	"andon/ledger"
)

// EvidenceOptions returns the evidence options that were sent with the command of ctx.
func EvidenceOptions(ctx context.Context) api.EvidenceWish {
	w, _ := ctx.Value(EvidenceKey{}).(api.EvidenceWish)
	return w
}

type EvidenceKey struct{}

// Bounds of named lists.
const (
	MaxListText = 2 << 30 // bytes of an upload
)

// BodyLimit bounds the body of a request to this route, in bytes.
func (rt *Route) BodyLimit() int64 {
	if rt.Command == "list.put" {
		return MaxListText
	}
	if rt.Command == state.AttachCommand {
		return incident.MaxAttachment + 1 // one more, so that a file that is too large is noticed
	}
	return MaxBody
}

// ListReason reads the reason for a change of a list: the parameter reason, or else the
// header Reason.
func (cl *Call) ListReason(q url.Values) (string, error) {
	reason := q.Get("reason")
	if reason == "" {
		reason = cl.R.Header.Get("Reason")
	}
	return reason, api.ReasonGiven(reason)
}

// Irreversible lists the actions that need a step-up from everyone, whatever
// control.step_up is set to, and also from accounts that have no second factor yet.
//
// A key is the action of a route, or a constant that the handler passes to StepUp if its route shares
// an action with others. So rewording a message cannot change who needs a step-up.
var Irreversible = map[string]bool{
	"personal.erase": true, "user.erase": true,
	custody.TypeSealed: true, custody.TypeDestroying: true, custody.TypeDestroyed: true, ActWithdrawCA: true,
}

// custodyStepWords describes the steps that are passed to StepUp by their entry type.
var custodyStepWords = map[string]string{
	custody.TypeSealed: "seal a model", custody.TypeDestroying: "destroy a copy of a model", custody.TypeDestroyed: "record the destruction of a model",
}

// StepUp returns an error unless the caller has confirmed who they are within the last five
// minutes, by more than a token. It is called before actions that cannot be undone.
//
// A fresh installation has one account, with a token and nothing else. So that it can be
// used at all, only accounts with a second factor have to confirm, unless control.step_up
// is "always". Irreversible actions need it in any case: set a password first.
func (cl *Call) StepUp(what string) error {
	via, action := cl.Op.Via, cmp.Or(custodyStepWords[what], what)
	if via == nil { // no login, so nothing is proved
		return api.NewProblem("step_up_needed", "To "+action+", you must log in and verify your identity first.")
	}
	if via.Fresh() {
		return nil
	}
	if !Irreversible[cl.action] && !Irreversible[what] && !cl.Op.Factor() && !via.Always {
		return nil
	}
	p := api.NewProblem("step_up_needed", "To "+action+", you must have verified your identity within the last "+strconv.Itoa(int(state.StepUpFor/time.Minute))+" minutes. A token alone is not enough.")
	switch {
	case via.Cred.Kind == entry.KindAPI:
		p.Hint = "An API token cannot verify your identity. Log in, and then repeat the command: andon auth login"
	case cl.Op.Subject != "":
		p.Hint = "Log in again with your identity provider: andon auth step-up"
	case cl.Op.Verifier != "":
		p.Hint = "Enter your password again, with POST /api/v1/step-up or with this command: andon auth step-up"
	default:
		p.Hint = "You need a password to verify your identity. Set one, and then repeat the command: andon operators passwd"
	}
	// RFC 9470: tells clients which authentication is missing.
	cl.W.Header().Set("WWW-Authenticate", `Bearer realm="andon", error="insufficient_user_authentication", error_description="confirm who you are", max_age=`+strconv.Itoa(int(state.StepUpFor/time.Second)))
	return p
}

// MayBy reports whether op may act on an answer. Both the roles of the token and those of
// its operator have to allow it.
func MayBy(s *state.State, a *authority.Answer, op *state.Operator) bool {
	owner := s.Operators[op.ID]
	return a.May(op.Roles) && (owner == nil || a.May(owner.Roles))
}

// Seconds formats a duration in whole seconds, rounded up, at least 1.
func Seconds(d time.Duration) string { return strconv.Itoa(max(1, int(math.Ceil(d.Seconds())))) }

// Reason reads the query parameter "reason" of a DELETE, which is optional.
func (cl *Call) Reason() (string, error) {
	reason := cl.R.URL.Query().Get("reason")
	if len(reason) > api.MaxReason {
		return "", api.BadField("reason", "The reason is too long ("+strconv.Itoa(len(reason))+" bytes). Shorten it to at most "+strconv.Itoa(api.MaxReason)+" bytes.")
	}
	return reason, nil
}

// NotByToken refuses API tokens what only a person may do. A token that creates tokens, or
// sets its operator's password, would outlive its own expiry.
func (cl *Call) NotByToken(what string) error {
	if cl.Op.Via != nil && cl.Op.Via.Cred.Kind == entry.KindAPI {
		return api.NewProblem("forbidden", "An API token cannot "+what+". Log in, or use your personal operator token.")
	}
	return nil
}

// Raw answers with data from the ledger, byte for byte.
func (cl *Call) Raw(kind string, data []byte, err error) error {
	if errors.Is(err, ledger.ErrNotFound) {
		return api.NewProblem("not_found", "The requested part of the audit log does not exist yet. Check the log's size with GET /api/v1/ledger.")
	}
	if err != nil {
		return err
	}
	cl.W.Header().Set("Content-Type", kind)
	cl.W.Header().Set("Content-Length", strconv.Itoa(len(data)))
	cl.W.Write(data)
	return nil
}

// WriteTimeout is for one write of a long answer; slower clients are disconnected.
const WriteTimeout = 10 * time.Second

// Stream answers with what write writes, however long that takes. If write fails, the connection
// is cut, since a truncated answer would look complete.
func (c *Core) Stream(cl *Call, kind string, write func(w io.Writer) error) error {
	cl.W.Header().Set("Content-Type", kind)
	if err := write(stream{cl.W, http.NewResponseController(cl.W)}); err != nil {
		c.Log.Warn("a streamed API response ended early", "operator", cl.Op.ID, "route", cl.R.URL.Path, "error", err)
		panic(http.ErrAbortHandler)
	}
	return nil
}

type stream struct {
	w  io.Writer
	rc *http.ResponseController
}

func (s stream) Write(p []byte) (int, error) {
	if err := s.rc.SetWriteDeadline(time.Now().Add(WriteTimeout)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return 0, err
	}
	return s.w.Write(p)
}

// instants replaces the time spans in a correction's JSON by points in time, so that later
// code only handles those: "for" (from the start) becomes expires_at; start_in, review_in
// and acknowledge_in (from now) become starts_at, review_by and params.acknowledge_by. The
// server does this because clients' clocks may be hours off. Data that is not an object or
// has no spans is returned unchanged.
func instants(data []byte, now time.Time) ([]byte, error) {
	var body map[string]jsontext.Value
	if json.Unmarshal(data, &body) != nil {
		return data, nil // correction.Parse reports what is wrong
	}
	begins := now
	var params map[string]jsontext.Value
	changed := false
	for _, s := range []struct {
		name, field string
		in          *map[string]jsontext.Value
	}{{"start_in", "starts_at", &body}, {"for", "expires_at", &body}, {"review_in", "review_by", &body}, {"acknowledge_in", "acknowledge_by", &params}} {
		text, given := body[s.name]
		if s.name == "for" {
			if at := body["starts_at"]; at != nil && json.Unmarshal(at, &begins) != nil {
				return data, nil
			}
		}
		if !given {
			continue
		}
		var d correction.Duration
		if err := json.Unmarshal(text, &d); err != nil || d <= 0 {
			return nil, api.BadField(s.name, "The value must be a positive duration, such as 90s, 15m, 2h or 7d.")
		}
		field := s.field
		if s.in == &params {
			if p := body["params"]; p != nil && json.Unmarshal(p, &params) != nil {
				return data, nil
			}
			field = "params." + field
		}
		if (*s.in)[s.field] != nil {
			return nil, api.BadField(s.name, "The fields "+s.name+" and "+field+" set the same time. Use only one of them.")
		}
		from := now
		if s.name == "for" {
			from = begins
		}
		at, err := json.Marshal(from.Add(time.Duration(d)).UTC())
		if err != nil {
			return nil, api.BadField(s.name, "The duration ends too far in the future. Use a shorter duration.")
		}
		if *s.in == nil {
			*s.in = map[string]jsontext.Value{}
		}
		(*s.in)[s.field] = at
		delete(body, s.name)
		changed = true
	}
	if !changed {
		return data, nil
	}
	if params != nil {
		text, err := json.Marshal(params)
		if err != nil {
			return nil, err
		}
		body["params"] = text
	}
	return json.Marshal(body)
}
