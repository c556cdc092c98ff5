package console

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/lib/words"
)

// listBlockData is the question before the callers on named lists are blocked.
type listBlockData struct {
	New     api.NewCorrection
	Lists   []api.List
	Lacking []string    // live gateways that do not have the current version of each list
	Preview api.Preview // empty while a gateway lacks a list
	Appeals []string    // that were overturned, and whose callers are on the lists
	Address string
	Once    string // makes the form apply only once
	Wrong   string
}

// Undecided returns for how many recorded requests gateways cannot tell whether they are reached.
func (d *listBlockData) Undecided() int64 { return whole(d.Preview.Undecided) }

// Uncounted returns why the reach is not known; "" if it is.
func (d *listBlockData) Uncounted() string {
	switch p := &d.Preview; {
	case len(d.Lacking) > 0:
		return "The list has not been loaded yet by " + few(d.Lacking) + "."
	case p.Requests == nil && p.Coverage.Answered == 0:
		return "No gateway has answered."
	case p.Requests == nil:
		return "Gateways have no recorded requests."
	case *p.Requests == 0 && d.Undecided() > 0:
		return "Gateways cannot tell whether the callers of their recorded requests are on the list."
	}
	return ""
}

// Command returns the command that shows the same in a terminal.
func (d *listBlockData) Command() string { return d.command("--preview") }

// Apply returns the command that blocks the callers, whether or not the reach is known.
func (d *listBlockData) Apply() string {
	flags := []string{"--reason", cmp.Or(strings.TrimSpace(d.New.Reason), "related callers")}
	if d.New.Incident != "" {
		flags = append(flags, "--incident", d.New.Incident)
	}
	return d.command(flags...)
}

func (d *listBlockData) command(flags ...string) string {
	args := []string{"block"}
	for _, name := range d.New.Scope.Lists {
		args = append(args, "--list", name)
	}
	for _, org := range d.New.Scope.Orgs {
		args = append(args, words.Condition("org", org))
	}
	return words.Command(append(args, flags...)...)
}

// readLists returns named lists, and the live gateways that lack the current version of one of them.
// Those cannot tell who is on it, and a preview would count none of their requests.
func readLists(v *visit, names []string) (lists []api.List, lacking []string, err error) {
	for _, name := range names {
		l, err := get[api.List](v, "/lists/"+url.PathEscape(name))
		if err != nil {
			return nil, nil, err
		}
		lists = append(lists, l)
		for _, p := range l.Points {
			if !p.Stale && p.State != "held" && !slices.Contains(lacking, p.Name) {
				lacking = append(lacking, p.Name)
			}
		}
	}
	return lists, lacking, nil
}

// waitForLists is how long a new list waits for gateways, so that the next page can count its reach.
const waitForLists = 3 * time.Second

// awaitLists waits until every live gateway has the lists, at most for limit. It reports nothing:
// the next page reads the lists again, and says what is missing.
func awaitLists(v *visit, names []string, limit time.Duration) {
	over := time.After(limit)
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		if _, lacking, err := readLists(v, names); err != nil || len(lacking) == 0 {
			return
		}
		select {
		case <-time.After(pause):
		case <-over:
			return
		case <-v.r.Context().Done():
			return
		}
	}
}

// listBlockOf reads the block from the page's address.
func listBlockOf(q url.Values) api.NewCorrection {
	return api.NewCorrection{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Lists: q["list"], Orgs: q["org"]},
		Reason: q.Get("reason"), Incident: q.Get("incident")}
}

func listBlock(v *visit) error { return askListBlock(v, listBlockOf(v.r.URL.Query()), "") }

func askListBlock(v *visit, n api.NewCorrection, wrong string) error {
	d := &listBlockData{New: n, Appeals: v.r.URL.Query()["overturned"], Address: v.r.URL.RequestURI(), Once: rand.Text(), Wrong: wrong}
	var err error
	if d.Lists, d.Lacking, err = readLists(v, n.Scope.Lists); err != nil {
		return err
	}
	if len(d.Lists) > 0 && len(d.Lacking) == 0 {
		n.Reason = cmp.Or(strings.TrimSpace(n.Reason), "preview")
		if d.Preview, err = post[api.Preview](v, "/corrections/preview", n); err != nil {
			return err
		}
	}
	return v.show("related-block", "requests", "Block a list", d)
}

func postListBlock(v *visit) error {
	n := listBlockOf(v.r.URL.Query())
	n.Reason = v.r.PostFormValue("reason")
	if len(n.Scope.Lists) == 0 {
		return askListBlock(v, n, "Nothing was done: no list is chosen.")
	}
	var err error
	if span := v.r.PostFormValue("for"); span != "" {
		if n.For, err = correction.ParseDuration(span); err != nil {
			return askListBlock(v, n, "How long: "+err.Error())
		}
	}
	var made api.Correction
	err = v.client().Do(v.r.Context(), http.MethodPost, "/corrections?wait="+waitForGateways, client.Once(v.r.PostFormValue("once")), n, &made)
	if p := correctable(err); p != nil {
		return askListBlock(v, n, "Nothing was done: "+explained(p))
	} else if err != nil {
		return err
	}
	return v.goTo("/corrections/" + made.ID)
}
