package consoletest

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Read returns a page. Any status but 200 and 404 is an error.
func Read(ctx context.Context, client *http.Client, address string) (status int, page []byte, err error) {
	return read(ctx, client, address, nil)
}

func read(ctx context.Context, client *http.Client, address string, header http.Header) (status int, page []byte, err error) {
	resp, err := get(ctx, client, address, header)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	page, err = io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusNotFound {
		_, main, _ := strings.Cut(string(page), "<main")
		err = fmt.Errorf("%s: %s %.500s", address, resp.Status, main)
	}
	return resp.StatusCode, page, err
}

func get(ctx context.Context, client *http.Client, address string, header http.Header) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, header)
	return client.Do(req)
}

// What a page says about how often it, or a part of it, is read again.
var (
	pageEvery = regexp.MustCompile(`data-every="(\d+)"`)
	partEvery = regexp.MustCompile(`hx-get="([^"]+)" hx-trigger="[^"]*every (\d+)s"`)
)

// Watch opens n consoles on these paths in turn, and asks the control plane for what their scripts
// would: the event stream, the page after each event and when it has become old, and the parts that
// renew themselves. The consoles are spread evenly over these periods. Watch returns when all are
// open; stop closes them, and returns the first error that one of them has met.
func Watch(ctx context.Context, client *http.Client, base string, paths []string, n int) (stop func() error) {
	ctx, cancel := context.WithCancelCause(ctx)
	var all sync.WaitGroup
	for i := range n {
		w := &watcher{ctx: ctx, fail: cancel, client: client, all: &all, phase: float64(i) / float64(n)}
		if err := w.open(base, paths[i%len(paths)]); err != nil {
			cancel(err)
		}
	}
	return func() error {
		err := context.Cause(ctx)
		cancel(nil)
		all.Wait()
		return err
	}
}

// watcher is one open console.
type watcher struct {
	ctx    context.Context
	fail   context.CancelCauseFunc
	client *http.Client
	all    *sync.WaitGroup
	phase  float64 // part of a period after which it first reads again
}

func (w *watcher) open(base, path string) error {
	_, page, err := Read(w.ctx, w.client, base+path)
	if err != nil {
		return err
	}
	stream, err := get(w.ctx, w.client, base+"/api/v1/events?beats=true", nil)
	if err != nil {
		return err
	}
	events := make(chan struct{}, 1)
	w.all.Go(func() {
		defer stream.Body.Close()
		lines := bufio.NewScanner(stream.Body)
		for lines.Scan() {
			if name, ok := strings.CutPrefix(lines.Text(), "event: "); ok && name != "beat" && len(events) == 0 {
				events <- struct{}{}
			}
		}
		w.fail(fmt.Errorf("the event stream has ended: %s, %v", stream.Status, lines.Err()))
	})
	seconds := "60"
	if m := pageEvery.FindSubmatch(page); m != nil {
		seconds = string(m[1])
	}
	w.again(base+path, seconds, events)
	for _, m := range partEvery.FindAllSubmatch(page, -1) {
		w.again(base+string(m[1]), string(m[2]), nil)
	}
	return nil
}

// again reads an address every so many seconds, and after each event.
func (w *watcher) again(address, seconds string, events <-chan struct{}) {
	n, _ := strconv.Atoi(seconds) // digits, by the patterns
	period := time.Duration(n) * time.Second
	w.all.Go(func() {
		for wait := time.Duration(w.phase * float64(period)); ; wait = period {
			select {
			case <-w.ctx.Done():
				return
			case <-events:
			case <-time.After(wait):
			}
			if _, _, err := read(w.ctx, w.client, address, http.Header{"Andon-Again": {"true"}}); err != nil {
				w.fail(err)
			}
		}
	})
}
