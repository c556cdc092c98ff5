// Package console is the web console. Each page is made on the server from answers of the
// control plane's API, which it asks as the browser's own session: the console shows and does
// nothing that the API would refuse. Pages can be read, and models stopped, without JavaScript.
//
// # Add a page
//
// A page is a handler with its route in the feature's file, a template in pages/, and a line in
// consoletest/pages.go. By that list, tests open it in Chromium with axe-core, with hostile text and
// at the width of a phone, and a benchmark measures it (test/bench/README.md). To save a picture
// of each page and state in shots/, run "make screenshots PAGES=1". routes.go only joins the features.
//
// # Add a button
//
// A button needs one Go file and one template. In the feature's file, add a route and a handler that calls
// the operation:
//
//	_, err := send(v, ops.Send(ops.EndMute, api.MuteEnd{}, v.r.PathValue("id")))
//
// In the template, offer the button to those who may use that operation. Templates never name roles, paths
// of the API or the addresses of records. They use these instead, and a test checks the names:
//
//	{{if $.May "endMute"}}                   whether the reader may use an operation
//	{{rolesFor "endMute"}}                   "a responder or a commander"
//	{{template "ask" ($.WhoMay "endMute")}}  a banner that says whom to ask
//	{{apiURL "exportFiling" .ID}}            the address of a download
//	{{link "incident" .ID}}                  the address of a record, from package kinds
package console

import (
	"bytes"
	"cmp"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzhttp"
)

//go:embed static
var static embed.FS

//go:embed pages
var pages embed.FS

// shared are the patterns of the templates that every page can use.
var shared = []string{"pages/layout.html", "pages/parts*.html"}

// Config describes a console.
type Config struct {
	API http.Handler // the control plane's API, which is called in this process
	Now func() time.Time
	Log *slog.Logger

	Gateway    func() string // address for callers of the gateway in this process, or ""; nil: there is none
	ReportForm func() string // address of the public report form, or ""; nil: there is none
}

// site serves the pages.
type site struct {
	Config
	pages map[string]func() (*template.Template, error) // by the name of the page's file

	sent sentForms
}

// New returns the console. It handles every path that is not the API's.
func New(c Config) (http.Handler, error) {
	s := &site{Config: c}
	if err := s.listPages(); err != nil {
		return nil, err
	}
	files, err := fs.Sub(static, "static")
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /static/", http.StripPrefix("/static/", kept(http.FileServerFS(files))))
	for _, route := range routes() {
		mux.HandleFunc(route.pattern, func(w http.ResponseWriter, r *http.Request) {
			v := &visit{site: s, w: w, r: r, began: s.Now()}
			if r.Method == http.MethodPost {
				v.handle(func(v *visit) error { return v.serveFormOnce(route.serve) })
				return
			}
			v.handle(route.serve)
		})
	}
	return gzhttp.GzipHandler(secured(mux)), nil
}

// listPages finds the templates. Each is parsed when it is first shown, which keeps a start short.
func (s *site) listPages() error {
	names, err := fs.Glob(pages, "pages/*.html")
	s.pages = map[string]func() (*template.Template, error){}
	for _, name := range names {
		if name == shared[0] || strings.HasPrefix(name, "pages/parts") {
			continue
		}
		s.pages[name[len("pages/"):len(name)-len(".html")]] = sync.OnceValues(func() (*template.Template, error) {
			return s.parsePage(name)
		})
	}
	return err
}

// parseShared parses the shared templates once, because they are many times as long as most pages.
// Parsing needs only the names of the functions, so an empty site provides them.
var parseShared = sync.OnceValues(func() (*template.Template, error) {
	var empty site
	return empty.bindFunctions(template.New("layout.html")).ParseFS(pages, shared...)
})

// parsePage returns the template of a page together with its own copy of the shared templates.
func (s *site) parsePage(file string) (*template.Template, error) {
	base, err := parseShared()
	if err != nil {
		return nil, err
	}
	page, err := base.Clone()
	if err != nil {
		return nil, err
	}
	return s.bindFunctions(page).ParseFS(pages, file)
}

// bindFunctions gives a template the functions of this site, and returns it.
func (s *site) bindFunctions(t *template.Template) *template.Template {
	return t.Funcs(s.functions()).Funcs(s.more()).Funcs(s.trafficFunctions())
}

// render returns a page, or with the name of one of its templates a part of it.
func (s *site) render(page, name string, data any) ([]byte, error) {
	t, err := s.pages[page]()
	if err != nil {
		return nil, fmt.Errorf("read the page %s: %w", page, err)
	}
	var b bytes.Buffer
	if err := t.ExecuteTemplate(&b, cmp.Or(name, t.Name()), data); err != nil {
		return nil, err
	}
	return visible(b.Bytes()), nil
}

// policy is the content security policy of every page. Nothing comes from another host, and
// no script or style stands in a page.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

func secured(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}

// kept lets browsers keep files for an hour. Their address changes with their content.
func kept(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "public, max-age=3600")
		next.ServeHTTP(w, r)
	})
}
