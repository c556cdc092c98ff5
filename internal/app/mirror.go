package app

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"andon/internal/app/config"
	"andon/internal/app/peer"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/domain/execution/statuspage"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
	"andon/order"
)

// A standby keeps copies of the leader's files that must work without the database: the records of erasures and
// revocations, and the status page.

// Paths of the site peer.Internal.
const (
	pingPath     = "/ping"
	mirrorPath   = "/mirror"
	startingPath = "/starting"
	busPath      = "/bus/"
)

// mirrorPause is the shortest time between two requests of a standby.
const mirrorPause = 200 * time.Millisecond

type mirrorRequest struct {
	Records  [2]string        `json:"records"` // the versions of the files of listRecords that the standby has merged
	Pages    map[string]int64 `json:"pages"`
	Erasures []jsontext.Value `json:"erasures"` // signed erasures and revocations that the leader lacks
	Lost     loss             `json:"lost"`

	Node      string            `json:"node"`
	Actuators map[string]string `json:"actuators"` // see driver.Digests

	Backlog core.BacklogItems `json:"backlog,omitzero"` // what the standby has learned as a caretaker
}

type mirrorResponse struct {
	Versions [2]string          `json:"versions"`
	Records  [2][]byte          `json:"records"` // empty if the version is the same
	Pages    statuspage.Changes `json:"pages"`
}

func listRecords(c *config.Config) [2]string { return [2]string{c.ErasuresFile(), c.RevocationsFile()} }

// routeInternal returns the routes that only standbys call.
func (l *leadership) routeInternal() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc(pingPath, func(w http.ResponseWriter, _ *http.Request) { writeHealth(w, l.control.FindObstacle()) })
	mux.HandleFunc(mirrorPath, l.serveMirror)
	mux.HandleFunc(startingPath, l.serveStarting)
	if l.server != nil {
		mux.HandleFunc(busPath+"{gateway}", l.serveBus)
	}
	return mux
}

// serveStarting takes the addresses of a control plane that is rebuilding its state.
func (l *leadership) serveStarting(w http.ResponseWriter, r *http.Request) {
	var starting order.Node
	if json.UnmarshalRead(http.MaxBytesReader(w, r.Body, peer.MaxMessage), &starting) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	l.control.NoteStartingNode(starting)
	json.MarshalWrite(w, struct{}{})
}

// serveBus connects the gateway in a standby's process to the embedded bus.
func (l *leadership) serveBus(w http.ResponseWriter, r *http.Request) {
	conn, err := l.server.OpenPipe()
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	l.beside.Store(r.PathValue("gateway"), true)
	peer.ServeTunnel(l.control.Lifetime, w, conn)
}

func (l *leadership) serveMirror(w http.ResponseWriter, r *http.Request) {
	var in mirrorRequest
	var out mirrorResponse
	if json.UnmarshalRead(http.MaxBytesReader(w, r.Body, peer.MaxMessage), &in) != nil || l.takeLoss(in.Lost) != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if in.Node != "" {
		l.actuators.Store(in.Node, in.Actuators)
	}
	l.control.Cfg.Backlog.Add(in.Backlog)
	if err := l.control.AddErasures(l.ctx, in.Erasures); err != nil {
		l.log.Warn("cannot use some of a standby's records of erasures and revocations", "error", err)
	}
	for i, name := range listRecords(l.cfg) { // The control plane reports trouble with these files itself.
		if info, err := os.Stat(name); err == nil {
			if out.Versions[i] = fmt.Sprint(l.term.Number, info.Size(), info.ModTime().UnixNano()); out.Versions[i] != in.Records[i] {
				out.Records[i], _ = os.ReadFile(name)
			}
		}
	}
	out.Pages, _ = locateStatusPage(l.cfg).ReadChanges(in.Pages)
	json.MarshalWrite(w, out)
}

// takeLoss acts on entries that only a standby has seen. A control plane handles a restored backup when it starts,
// so this term ends, and the standby reports the loss again in the next one.
func (l *leadership) takeLoss(lost loss) error {
	if lost.Detail == "" {
		return nil
	}
	needed := core.Read(l.control.Core, func(s *state.State) bool {
		return l.control.Cfg.Restored == "" && lost.needsRestore(s)
	})
	if !needed {
		l.control.Alarm(lossAlarm, "detail", lost.Detail)
		return nil
	}
	if err := l.store.Write(restoredFile, []byte(lost.Detail+"\n")); err != nil {
		return err
	}
	l.resign()
	return peer.ErrNoLeader
}

// mirrorLeader updates the copies each time that the standby has read the database, until ctx ends.
func (n *node) mirrorLeader(ctx context.Context) {
	request := mirrorRequest{Node: n.self.Name, Actuators: driver.Digests(n.base.Actuators)}
	for failing := false; ctx.Err() == nil; timex.Sleep(ctx, mirrorPause) {
		select {
		case <-ctx.Done():
			return
		case <-n.followed:
		}
		err := n.mirrorOnce(ctx, &request)
		if errors.Is(err, peer.ErrNoLeader) || ctx.Err() != nil {
			continue
		}
		if err != nil && !failing {
			n.app.log.Warn("this standby cannot copy the leader's records of erasures and revocations; if this persists, check control.advertise on the leader, and control.erasures here", "error", err)
		}
		failing = err != nil
	}
}

// mirrorOnce sends a request, and turns it into the next one.
func (n *node) mirrorOnce(ctx context.Context, request *mirrorRequest) error {
	var response mirrorResponse
	request.Lost = n.memory.read().Lost
	request.Backlog = n.backlog.Read()
	if err := n.router.Call(ctx, mirrorPath, request, &response); err != nil || n.leading.Load() != nil {
		return err
	}
	n.memory.update(func(m *remembered) {
		if m.Lost == request.Lost {
			m.Lost = loss{}
		}
	})
	request.Erasures = nil
	n.backlog.Remove(request.Backlog)
	cfg := n.cfg.Load()
	if locateStatusPage(cfg).ApplyChanges(response.Pages) == nil { // An outdated page says so itself.
		request.Pages = response.Pages.Versions
	}
	for i, name := range listRecords(cfg) {
		if response.Versions[i] == request.Records[i] {
			continue
		}
		onlyHere, err := mergeRecords(name, string(response.Records[i]))
		if err != nil {
			return err
		}
		if request.Records[i] = response.Versions[i]; name == cfg.ErasuresFile() {
			request.Erasures = onlyHere
		}
	}
	return nil
}

// mergeRecords appends to a file the complete lines of theirs that it lacks, and returns those that only it has.
func mergeRecords(name, theirs string) (onlyHere []jsontext.Value, err error) {
	ours, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var added []byte
	for _, line := range subtractLines(theirs, string(ours)) {
		added = append(added, line...)
	}
	if len(ours) > 0 && ours[len(ours)-1] != '\n' { // a crash has torn the last line
		added = append([]byte{'\n'}, added...)
	}
	_, err = store.Dir(filepath.Dir(name)).Append(filepath.Base(name), added)
	return subtractLines(string(ours), theirs), err
}

// subtractLines returns the complete lines of JSON that are in a and not in b.
func subtractLines(a, b string) (out []jsontext.Value) {
	skip := map[string]bool{}
	for line := range strings.Lines(b) {
		skip[line] = true
	}
	for line := range strings.Lines(a) {
		if !skip[line] && strings.HasSuffix(line, "\n") && jsontext.Value(line).IsValid() {
			out = append(out, jsontext.Value(line))
		}
	}
	return out
}
