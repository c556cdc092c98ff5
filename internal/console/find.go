package console

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/lib/words"
)

// hitsShown is how many things a search shows.
const hitsShown = 12

// hit is a thing that was found.
type hit struct {
	Says, Kind, At string
}

// findData is what was found by a name or an id.
type findData struct {
	Words string
	Hits  []hit
}

// ids are the forms of ids that have a page. Its address is that of the API.
var ids = []struct {
	form *regexp.Regexp
	kind string
	at   string
}{
	{regexp.MustCompile(`^[ce]-[0-9a-f]+(-[0-9]+)?$`), "correction", "/corrections/"},
	{regexp.MustCompile(`^i-[0-9]+$`), "incident", "/incidents/"},
	{regexp.MustCompile(`^a-[0-9]+$`), "approval", "/approvals/"},
	{regexp.MustCompile(`^d-[0-9]+$`), "decision", "/decisions/"},
	{regexp.MustCompile(`^r-[0-9]+$`), "run", "/runs/"},
	{regexp.MustCompile(`^rs-[0-9]+$`), "restoration", "/restorations/"},
	{regexp.MustCompile(`^dr-[0-9]+$`), "drill", "/drills/"},
}

var (
	requestID = regexp.MustCompile(`^r-[0-9a-f]+-[0-9a-z]+$`)
	apiKeyID  = regexp.MustCompile(`^k-[0-9]+$`)
)

// find goes to nothing by itself, and acts on nothing: it lists pages. The first is the best.
func (v *visit) find() error {
	text := strings.TrimSpace(v.r.URL.Query().Get("q"))
	if plain := v.replaceSecrets(text); plain != text {
		return v.goTo("/find?q=" + url.QueryEscape(plain))
	}
	d := &findData{Words: text}
	o, err := v.counts()
	if err != nil {
		return err
	}
	if d.Hits, err = v.hits(strings.ToLower(text), o); err != nil {
		return err
	}
	d.Hits = d.Hits[:min(len(d.Hits), hitsShown)]
	return v.around(http.StatusOK, "find", "", "Search", o, d)
}

func (v *visit) hits(text string, o *api.Overview) (out []hit, err error) {
	type named struct { // whatever of these a thing has
		Title    string `json:"title"`
		Says     string `json:"says"`
		Question string `json:"question"`
		Reason   string `json:"reason"`
		Summary  string `json:"summary"`
	}
	for _, id := range ids {
		if !id.form.MatchString(text) {
			continue
		}
		if x, err := get[named](v, id.at+text); err == nil { // else there is none
			out = append(out, hit{text + ": " + short(cmp.Or(x.Title, x.Says, x.Question, x.Reason, x.Summary)), id.kind, id.at + text})
		}
	}
	if requestID.MatchString(text) {
		out = append(out, hit{text, "request", "/requests/" + text})
	}
	matches := func(name string) bool { return strings.Contains(strings.ToLower(name), text) }
	models, err := read[api.ModelList](v, "/models")
	if err != nil {
		return nil, err
	}
	for _, m := range models.Models {
		if matches(m.Name) || slices.ContainsFunc(m.Aliases, matches) {
			out = append(out, hit{"Stop " + m.Name + "…", "", "/corrections/new?" + url.Values{"do": {"stop"}, "model": {m.Name}}.Encode()},
				hit{m.Name, "model", "/models/" + url.PathEscape(m.Name)})
		}
	}
	for _, p := range o.Points {
		if matches(p.Name) {
			out = append(out, hit{p.Name, "gateway", "/gateways/" + url.PathEscape(p.Name)})
		}
	}
	if text == "" {
		return out, nil
	}
	out = append(out, findPages(text)...)
	incidents, err := read[api.IncidentList](v, "/incidents?kind=all&limit=10&q="+url.QueryEscape(text))
	if err != nil {
		return nil, err
	}
	for _, i := range incidents.Incidents {
		out = append(out, hit{short(i.Title), string(i.Severity) + ", " + string(i.Status), "/incidents/" + i.ID})
	}
	corrections, err := read[api.CorrectionList](v, "/corrections?order=newest&brief=true&limit=10&q="+url.QueryEscape(text))
	if err != nil {
		return nil, err
	}
	for i := range corrections.Corrections {
		c := &corrections.Corrections[i]
		out = append(out, hit{short(c.Title()), c.ID + ", " + c.State, "/corrections/" + c.ID})
	}
	keys, err := read[api.KeyList](v, "/keys")
	if err != nil {
		return nil, err
	}
	for _, k := range keys.Keys {
		if k.ID == text {
			found := hit{"API key " + k.ID, words.Join(", ", short(k.Org), short(findApplication(k))), "/requests?since=24h&who=" + k.ID}
			if !k.RevokedAt.IsZero() {
				found.Kind += ", revoked"
			}
			out = slices.Insert(out, 0, found) // before the records that only mention the key
		}
		for _, x := range []struct{ kind, name, says string }{{"key", k.ID, "API key of " + k.Org}, {"org", k.Org, "organization"}, {"user", k.User, "user of " + k.Org}} {
			if x.name != "" && (matches(x.name) || x.kind == "user" && strings.Contains(correction.FoldUser(x.name), correction.FoldUser(text))) {
				out = append(out, hit{"Restrict " + x.name + "…", x.says, "/corrections/new?" + url.Values{x.kind: {x.name}}.Encode()})
			}
		}
	}
	// one thing found twice, by its id and by its texts, is listed once
	seen := map[string]bool{}
	return slices.DeleteFunc(out, func(h hit) bool { was := seen[h.At]; seen[h.At] = true; return was }), nil
}

// read is get for a part that the reader may not be allowed to see: then it is empty.
func read[T any](v *visit, path string) (T, error) {
	out, err := get[T](v, path)
	if p := (*client.Problem)(nil); errors.As(err, &p) && p.Status == http.StatusForbidden {
		err = nil
	}
	return out, err
}
