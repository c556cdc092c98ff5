package running

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"runtime/metrics"
	"runtime/pprof"
)

// Usage is what a process holds after a garbage collection.
type Usage struct {
	Heap       uint64 `json:"heap"` // bytes of live objects
	Goroutines int    `json:"goroutines"`
}

func usage(w http.ResponseWriter, _ *http.Request) {
	runtime.GC()
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}} // without what has been allocated since
	metrics.Read(live)
	json.MarshalWrite(w, Usage{live[0].Value.Uint64(), runtime.NumGoroutine()})
}

// profile writes a profile of the runtime. It has stacks and sizes, and no values.
func profile(w http.ResponseWriter, r *http.Request) {
	p := pprof.Lookup(r.PathValue("name"))
	if p == nil {
		http.NotFound(w, r)
		return
	}
	p.WriteTo(w, 0)
}

// Usage has the process collect its garbage, and returns what is left.
func (p *Process) Usage(ctx context.Context) (u Usage, err error) {
	data, err := p.fetch(ctx, "/usage")
	if err == nil {
		err = json.Unmarshal(data, &u)
	}
	return u, err
}

// Profile returns a profile for go tool pprof, such as "heap" or "goroutine". That of the heap is
// as of the last garbage collection.
func (p *Process) Profile(ctx context.Context, name string) ([]byte, error) {
	return p.fetch(ctx, "/profile/"+name)
}

func (p *Process) fetch(ctx context.Context, path string) ([]byte, error) {
	resp, err := p.post(ctx, path, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("process %d responded to %s with status %s", p.PID, path, resp.Status)
	}
	return io.ReadAll(resp.Body)
}
