package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
)

// page is one GET request of the control API.
type page struct {
	path string          // below /api/v1
	took []time.Duration // of each request
	none string          // why it was not measured
}

// unlike lists paths that are not pages: streams, downloads, and steps of a log-in.
var unlike = map[string]string{
	"/events": "a stream", "/ledger/export": "a download", "/ledger/tile/{path}": "for machines, by the tile", "/oidc/login": "a redirection", "/oidc/callback": "a redirection",
	"/openc2": "the whole history, to be downloaded", "/corrections": "all of them; a page asks with a limit", "/correction-policy": "for callers, by their keys", "/corrections/{id}/acknowledgements": "of corrections of another kind", "/incidents/{id}/attachments/{attachment}": "a file",
}

// asked returns the pages to measure: every GET path of the API description, with ids from the
// middle of the record, and variants of lists.
func (r *record) asked(paths []string) []*page {
	middle := r.incidents/2 + 3 // has a run of a playbook, and all operators may see it
	ids := map[string]string{
		"/corrections": fmt.Sprintf("c-%d", middle), "/incidents": fmt.Sprintf("i-%d", middle), "/cases": fmt.Sprintf("t-%d", middle), "/signals": fmt.Sprintf("s-%d", middle),
		"/approvals": fmt.Sprintf("a-%d", r.incidents/10), "/runs": fmt.Sprintf("r-%d", r.incidents/20), "/decisions": fmt.Sprintf("d-%d", r.incidents/10),
		"/ledger/entries": fmt.Sprint(r.entries / 2), "/plan/versions": "1", "/playbooks": "harmful-answers",
	}
	var out []*page
	for _, p := range paths {
		one := &page{path: p, none: unlike[p]}
		if i := strings.IndexByte(p, '{'); i >= 0 && one.none == "" {
			id, end := ids[p[:i-1]], strings.IndexByte(p, '}')
			if one.path = p[:i] + id + p[end+1:]; id == "" {
				one.path, one.none = p, "there is none"
			}
		}
		out = append(out, one)
	}
	for _, p := range []string{
		"/incidents?kind=all&limit=200", "/incidents?kind=all&limit=200&after=" + fmt.Sprintf("i-%d", r.incidents-200), "/incidents?q=model+13+resolved&status=resolved", "/incidents?in=texts&q=no+such+words", fmt.Sprintf("/incidents?in=texts&q=no+such+words&after=i-%d", middle), "/incidents?in=texts&q=model+13",
		fmt.Sprintf("/incidents/i-%d/timeline?limit=500", middle), "/corrections?state=active&state=scheduled&limit=500", fmt.Sprintf("/corrections?after=c-%d&limit=500", r.incidents-500), "/corrections?limit=500", "/approvals?state=open", "/reviews?state=open",
	} {
		out = append(out, &page{path: p})
	}
	return out
}

// ask requests a page several times. If it is refused, it is not measured.
func (p *running) ask(pg *page, times int) error {
	for range times {
		req, err := http.NewRequest(http.MethodGet, p.url+"/api/v1"+pg.path, nil)
		if err != nil {
			return err
		}
		req.Header.Set("Authorization", "Bearer "+p.token)
		began := time.Now()
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return err
		}
		if kind := resp.Header.Get("Content-Type"); !strings.Contains(kind, "application/json") { // a stream or download that unlike lacks
			pg.none = "answers with " + kind
			return resp.Body.Close()
		}
		_, err = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		if err != nil {
			return err
		}
		pg.took = append(pg.took, time.Since(began))
		if resp.StatusCode != http.StatusOK {
			pg.none = fmt.Sprintf("answers %d", resp.StatusCode)
			return nil
		}
	}
	return nil
}

// reads returns the GET paths in the API's own description.
func (p *running) reads() ([]string, error) {
	resp, err := http.Get(p.url + "/api/v1/openapi.json")
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var doc struct {
		Paths map[string]map[string]any `json:"paths"`
	}
	if err := json.UnmarshalRead(resp.Body, &doc); err != nil {
		return nil, fmt.Errorf("read the API's description: %w", err)
	}
	var out []string
	for path, methods := range doc.Paths {
		if path, ours := strings.CutPrefix(path, "/api/v1"); ours && methods["get"] != nil {
			out = append(out, path)
		}
	}
	slices.Sort(out)
	return out, nil
}

// plan applies the example plan of a small company, as an operator would.
func (b *bench) plan(r *record, p *running) error {
	if r.planned {
		return nil
	}
	r.planned = true
	dir := r.data + "-plan"
	for _, args := range [][]string{{"plan", "init", dir}, {"plan", "apply", dir, "--reason", "benchmark", "--yes"}} {
		cmd := exec.CommandContext(b.ctx, r.andon, args...)
		cmd.Env = append(cmd.Environ(), "ANDON_SERVER="+p.url, "ANDON_TOKEN="+p.token)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("andon %s: %w: %s", strings.Join(args[:2], " "), err, out)
		}
	}
	return nil
}

// pagesRow measures the requests behind every page.
func pagesRow(b *bench) (*result, error) {
	r, err := b.record()
	if err != nil {
		return nil, err
	}
	p, err := b.serve("pages", r)
	if err != nil {
		return nil, err
	}
	defer http.DefaultClient.CloseIdleConnections()
	if err := b.plan(r, p); err != nil {
		return nil, err
	}
	paths, err := p.reads()
	if err != nil {
		return nil, err
	}
	pages := r.asked(paths)
	for range b.upTo(pick(b, 5, 2, 2)) { // alternately, so that a short disturbance affects one round of each
		for _, pg := range pages {
			if pg.none == "" {
				err = p.ask(pg, 4)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	pages = slices.DeleteFunc(pages, func(pg *page) bool { return pg.none != "" })
	least := slices.IndexFunc(pages, func(pg *page) bool { return pg.path == leastPage })
	if least < 0 {
		return nil, errors.New("the API does not answer GET " + leastPage)
	}
	slowest := slices.MaxFunc(pages, func(a, b *page) int { return cmp.Compare(median(a.took), median(b.took)) })
	res := &result{detail: fmt.Sprintf("%d GET requests as an administrator, on the ledger of `startup`: the routes of the API's description, except streams, downloads and objects that this ledger lacks, "+
		"and searches and long pages of lists. The slowest is `%s`.", len(pages), slowest.path)}
	const yardstick = "`" + leastPage + "`"
	res.add(figure{what: "the slowest API request of a page, p50", unit: nanoseconds, of: beside(median(slowest.took), yardstick, median(pages[least].took)), peer: yardstick, bound: 500})
	return res, nil
}

// leastPage is the yardstick of pages: a request that does nothing but authenticate.
const leastPage = "/whoami"
