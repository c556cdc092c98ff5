package statuspage

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

var contentTypes = map[string]string{".html": "text/html; charset=utf-8", ".json": "application/json", ".atom": "application/atom+xml; charset=utf-8"}

// Handler serves the files of a site from dir, and nothing else that is there. It needs no control
// plane. Warnings whose time has come are shown, as the pages' script does it.
func Handler(dir string, now func() time.Time) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h, name := w.Header(), strings.TrimPrefix(r.URL.Path, "/")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		name = cmp.Or(name, "index.html")
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			h.Set("Allow", "GET, HEAD")
			http.Error(w, "The status page is read-only. Use a GET or HEAD request.", http.StatusMethodNotAllowed)
			return
		}
		data, err := []byte(nil), fs.ErrNotExist
		if ours.MatchString(name) {
			data, err = os.ReadFile(filepath.Join(dir, name))
		}
		switch missing := errors.Is(err, fs.ErrNotExist); {
		case err != nil && (!missing || name == "index.html"):
			http.Error(w, "The status page is unavailable, but the service itself may still be working. Please try again later.", http.StatusServiceUnavailable)
			return
		case missing || len(data) == 0:
			http.Error(w, "Page not found. Check that you copied the whole link.", http.StatusNotFound)
			return
		}
		if strings.HasPrefix(name, "customers/") {
			h.Set("Cache-Control", "private, no-store")
			h.Set("X-Robots-Tag", "noindex")
		} else {
			h.Set("Access-Control-Allow-Origin", "*")
		}
		if h.Set("Content-Type", contentTypes[path.Ext(name)]); path.Ext(name) == ".html" {
			data = reveal(data, now())
		}
		http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(data))
	})
}

// hiddenUntil matches a warning that is hidden until a time. No text can contain it: quotes are escaped.
var hiddenUntil = regexp.MustCompile(`data-from="([^"]+)" hidden`)

func reveal(html []byte, now time.Time) []byte {
	return hiddenUntil.ReplaceAllFunc(html, func(attributes []byte) []byte {
		if from, err := time.Parse(time.RFC3339, string(hiddenUntil.FindSubmatch(attributes)[1])); err == nil && now.Before(from) {
			return attributes
		}
		return bytes.TrimSuffix(attributes, []byte(" hidden"))
	})
}
