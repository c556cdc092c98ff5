// Package profiling serves Go's profiles for go tool pprof.
//
// It replaces net/http/pprof, which records for any duration and shows the command line. The profiles here have
// stacks and sizes, but no values, because values can be secrets. The NATS server imports net/http/pprof, which
// registers itself on http.DefaultServeMux, so never serve that mux.
package profiling

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/timex"
)

// Root is the path of the list of profiles, and begins the path of each profile.
const Root = "/debug/pprof/"

// maxSeconds limits a recording. It is below the control plane's write timeout.
const maxSeconds = 50

// recording is a profile that covers a period. A process can run only one of each at a time.
type recording struct {
	start          func(io.Writer) error
	stop           func()
	defaultSeconds int
}

var (
	cpuProfile     = recording{pprof.StartCPUProfile, pprof.StopCPUProfile, 30}
	executionTrace = recording{trace.Start, trace.Stop, 1}
)

// ListPaths returns Root and the paths of all profiles.
func ListPaths() []string {
	paths := []string{Root, Root + "profile", Root + "trace"}
	for _, p := range pprof.Profiles() {
		paths = append(paths, Root+p.Name())
	}
	return paths
}

// Serve answers a request for a path that begins with Root. It does not check who asks.
func Serve(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	switch name := strings.TrimPrefix(r.URL.Path, Root); name {
	case "":
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		fmt.Fprintln(w, strings.Join(ListPaths()[1:], "\n"))
	case "profile":
		cpuProfile.serve(w, r)
	case "trace":
		executionTrace.serve(w, r)
	default:
		serveSnapshot(w, r, name)
	}
}

func (rec recording) serve(w http.ResponseWriter, r *http.Request) {
	seconds, ok := readNumber(w, r, "seconds", rec.defaultSeconds, 1, maxSeconds)
	if !ok {
		return
	}
	duration := time.Duration(seconds) * time.Second
	// Without a deadline, a client that stops reading would block all later recordings.
	http.NewResponseController(w).SetWriteDeadline(time.Now().Add(duration + 10*time.Second))
	w.Header().Set("Content-Type", "application/octet-stream")
	err := rec.start(w)
	if err != nil {
		fail(w, "This profile is already being recorded. Try again when that recording has ended.", http.StatusConflict)
		return
	}
	defer rec.stop()
	timex.Sleep(r.Context(), duration) // The recording ends early if the client disconnects.
}

func serveSnapshot(w http.ResponseWriter, r *http.Request, name string) {
	profile := pprof.Lookup(name)
	if profile == nil {
		fail(w, "There is no profile with this name. "+Root+" lists all profiles.", http.StatusNotFound)
		return
	}
	if r.URL.Query().Has("seconds") {
		fail(w, "This profile is a snapshot, so it takes no seconds. To see a change, fetch it twice and use go tool pprof -base.", http.StatusBadRequest)
		return
	}
	debug, ok := readNumber(w, r, "debug", 0, 0, 1) // Level 2 would show the arguments of functions.
	if !ok {
		return
	}
	if name == "heap" && r.URL.Query().Get("gc") == "1" {
		runtime.GC()
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	if debug > 0 {
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	}
	profile.WriteTo(w, debug) // It fails only if the client has disconnected.
}

// readNumber returns a parameter of the query. If the parameter is invalid, it answers the request and returns false.
func readNumber(w http.ResponseWriter, r *http.Request, name string, fallback, least, most int) (int, bool) {
	text := r.URL.Query().Get(name)
	if text == "" {
		return fallback, true
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < least || n > most {
		fail(w, fmt.Sprintf("The parameter %s must be a whole number from %d to %d.", name, least, most), http.StatusBadRequest)
		return 0, false
	}
	return n, true
}

// fail sends an error. go tool pprof shows its text only if the response has the header X-Go-Pprof.
func fail(w http.ResponseWriter, text string, status int) {
	w.Header().Set("X-Go-Pprof", "1")
	http.Error(w, text, status)
}
