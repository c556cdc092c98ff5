package console

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/inprocess"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

// visit is one request of a browser.
type visit struct {
	*site
	w http.ResponseWriter
	r *http.Request

	began      time.Time
	hasChanged bool // a command has succeeded, so the form must not be handled again

	tabIncident *api.Incident // see showIncidentTab
	tab         string
}

// Now returns when the request came. It is the same for all parts of a page, so that "the last hour"
// is exactly an hour for each of them.
func (v *visit) Now() time.Time { return v.began }

// handle calls a handler, and shows its error.
func (v *visit) handle(serve func(*visit) error) {
	if err := serve(v); err != nil {
		v.fail(err)
	}
}

// againHeader marks the request by which an open page reads itself again. It holds the token of the page's forms.
const againHeader = "Andon-Again"

// again reports whether the page is open already, and no person has just asked for it.
func (v *visit) again() bool { return v.r.Header.Get(againHeader) != "" }

// page is what the layout shows around every page.
type page struct {
	Title    string
	Nav      string // the entry of the navigation that the page belongs to
	Now      time.Time
	Theme    string // dark, light, or "" for the system's
	Overview *api.Overview
	Me       *api.Operator
	Exercise bool   // what the page is about belongs to an exercise
	Viewing  string // incident that the page is about; its other readers see that it is open here
	Answers  bool   // the page answers a form that was not accepted; its address cannot be read again
	Data     any

	Incident *api.Incident // set on the tabs of an incident
	Tab      string        // of the incident: the last part of its address, or "summary"

	DraftNotices int // of the incident

	visit                      *visit
	newCases, pendingApprovals int
	unused                     []string                 // see findUnusedEntries
	names                      func() map[string]string // of operators, by id
}

// Who returns the name of an operator.
func (p *page) Who(id string) string {
	if p.names != nil {
		return cmp.Or(p.names()[id], id)
	}
	return id
}

// ReportFormURL returns the address of the public report form, or "".
func (p *page) ReportFormURL() string {
	if p.visit.ReportForm == nil {
		return ""
	}
	return p.visit.ReportForm()
}

// client returns a client that sends requests to the API in this process, with what the
// browser sent that says who it is and where the request came from.
func (v *visit) client() *client.Client {
	return &client.Client{Base: "http://console", From: "the console", HTTP: &http.Client{Transport: inProcess{v.API, v.r}}}
}

type inProcess struct {
	api   http.Handler
	outer *http.Request
}

// passed are the headers of the browser's request by which the API decides who asks.
var passed = []string{"Cookie", "Origin", "Sec-Fetch-Site", "X-Forwarded-For", "X-Forwarded-Proto"}

func (t inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	in := r.Clone(r.Context())
	in.RemoteAddr, in.TLS, in.Host = t.outer.RemoteAddr, t.outer.TLS, t.outer.Host
	for _, name := range passed {
		if values := t.outer.Header.Values(name); len(values) > 0 {
			in.Header[name] = values
		}
	}
	return inprocess.Transport{Handler: t.api}.RoundTrip(in)
}

// listed is how many corrections, incidents and waiting items of one kind the overview lists.
const listed = 10

// summary reads the overview. It does not list all corrections or all that waits.
func (v *visit) summary() (*api.Overview, error) {
	return fetchPointer(v, ops.Call(ops.GetOverview).With("brief", "true").With("limit", strconv.Itoa(listed)))
}

// counts reads what the navigation needs of the overview: the gateways, and how many corrections and
// incidents there are. That takes a fraction of the time.
func (v *visit) counts() (*api.Overview, error) {
	return fetchPointer(v, ops.Call(ops.GetOverview).With("counts", "true"))
}

// briefCounts is counts without the details of each gateway.
func (v *visit) briefCounts() (*api.Overview, error) {
	return fetchPointer(v, ops.Call(ops.GetOverview).With("counts", "true").With("brief", "true"))
}

// show writes a page with what surrounds it. Its Overview has only the counts.
func (v *visit) show(name, nav, title string, data any) error {
	o, err := v.briefCounts()
	if err != nil {
		return err
	}
	return v.around(http.StatusOK, name, nav, title, o, data)
}

// showIncidentTab is show for a tab of an incident. Its template begins with the part "incident-header".
func (v *visit) showIncidentTab(name, tab string, in *api.Incident, data any) error {
	v.tabIncident, v.tab = in, tab
	return v.show(name, "incidents", in.Title, data)
}

// showWithSummary is show for a page that lists parts of the overview.
func (v *visit) showWithSummary(name, nav, title string, data any) error {
	o, err := v.summary()
	if err != nil {
		return err
	}
	return v.around(http.StatusOK, name, nav, title, o, data)
}

// around is show for a page that has read the overview already.
func (v *visit) around(status int, name, nav, title string, o *api.Overview, data any) error {
	me, err := v.fetchReader()
	if err != nil {
		return err
	}
	p := &page{Title: title, Nav: nav, Overview: o, Me: me, Data: data, names: sync.OnceValue(v.operators)}
	if x, ok := data.(interface{ exercise() bool }); ok {
		p.Exercise = x.exercise()
	}
	if x, ok := data.(interface{ viewing() string }); ok {
		p.Viewing = x.viewing()
	}
	if in := v.tabIncident; in != nil {
		p.Incident, p.Tab, p.Viewing, p.Exercise = in, v.tab, in.ID, in.Kind == incident.Exercise
		p.DraftNotices = v.countDraftNotices(in.ID)
	}
	v.countQueues(p)
	p.unused = v.findUnusedEntries()
	return v.write(status, name, p)
}

func (v *visit) write(status int, name string, p *page) error {
	p.visit = v
	p.Now = v.Now().UTC()
	p.Answers = v.r.Method == http.MethodPost
	if c, err := v.r.Cookie(themeCookie); err == nil && (c.Value == "dark" || c.Value == "light") {
		p.Theme = c.Value
	}
	text, err := v.render(name, "", p)
	if err != nil {
		return err
	}
	text = v.addFormTokens(removeForbiddenLinks(text, p.Me))
	v.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	v.w.WriteHeader(status)
	if _, err := v.w.Write(text); err != nil {
		v.Log.Debug("a page was not sent", "path", v.r.URL.Path, "error", err)
	}
	return nil
}

// goTo redirects after a form was accepted, so that the page can be loaded again.
func (v *visit) goTo(address string) error {
	http.Redirect(v.w, v.r, address, http.StatusSeeOther)
	return nil
}

// fail shows what went wrong. Without a session it leads to the log-in, and back afterwards.
func (v *visit) fail(err error) {
	if v.r.Method == http.MethodGet && errors.Is(v.r.Context().Err(), context.Canceled) {
		return // the browser has left
	}
	if waits, ok := errors.AsType[*client.Waiting](err); ok {
		_ = v.goTo(kinds.Approval.Link(waits.Approval.ID))
		return
	}
	var p *client.Problem
	if !errors.As(err, &p) {
		v.Log.Error("a page failed", "path", v.r.URL.Path, "error", err)
		p = problem("internal", "The console could not show this page. The control plane's log has the cause.")
	}
	if p.Status == http.StatusUnauthorized {
		if err := v.handleEndedSession(); err != nil {
			v.Log.Error("the page about an ended session failed", "error", err)
		}
		return
	}
	if p.Code == "passkey_required" {
		_ = v.goTo(passkeysPath)
		return
	}
	if err := v.refused(p); err != nil {
		v.Log.Error("the page about an error failed", "error", err)
		http.Error(v.w, p.Detail, p.Status)
	}
}

func (v *visit) missing() error {
	return problem("not_found", "There is no page at "+api.Short(v.r.URL.Path)+".")
}

// operators returns the names of all operators, by id; none if the reader may not see them.
func (v *visit) operators() map[string]string {
	list, err := fetch(v, ops.Call(ops.ListOperators))
	if err != nil {
		return map[string]string{}
	}
	return list.DisplayNames()
}

// currentOperators returns the sorted names of the operators who were not removed; none if the reader may not see them.
func currentOperators(v *visit) (names []string) {
	list, err := fetch(v, ops.Call(ops.ListOperators))
	if err != nil {
		return nil
	}
	for _, op := range list.Operators {
		if op.RemovedAt.IsZero() {
			names = append(names, op.Name)
		}
	}
	slices.Sort(names)
	return names
}

// problem returns an error as the API would send it.
func problem(code, detail string) *client.Problem {
	p := api.NewProblem(code, detail)
	return &client.Problem{Title: p.Title, Status: p.Status, Code: p.Code, Detail: p.Detail}
}
