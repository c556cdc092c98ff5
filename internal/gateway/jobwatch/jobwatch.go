// Package jobwatch enforces corrections on the background jobs that a gateway knows, and asks providers what those jobs
// have used. Package job stores them, and a [Sharer] exchanges them with the control plane.
//
// The running jobs are decided again within a tenth of a second after a job or the policy has changed. A forbidden job is
// canceled at its provider, with the gateway's own credentials. No request and no order waits for any of this.
package jobwatch

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"andon/internal/domain/execution/sharedjob"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/follow"
	"andon/internal/gateway/job"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/upstream"
	"andon/internal/lib/guard"
	"andon/internal/wire"
	"andon/internal/wire/wires"
	"andon/order"
)

const (
	checkInterval = 100 * time.Millisecond
	askTimeout    = 30 * time.Second // of one request to a provider
	maxAnswer     = 16 << 20         // bytes of an answer about a job, which can have all the output of a response
)

// Gateway is the gateway whose jobs are watched.
type Gateway interface {
	Catalog() *catalog.Catalog
	Ruleset() *ruleset.Ruleset // nil: it has no policy yet
}

// Watcher watches the jobs of one gateway. All its fields are required, except Bus.
type Watcher struct {
	Name    string // of the gateway
	Gateway Gateway
	Jobs    *job.Store
	Clock   *follow.Clock
	Bus     follow.Bus
	Guard   *guard.Guard
	Cancels *prometheus.CounterVec // counts the attempts to cancel, by their result

	asking sync.WaitGroup
}

// Run watches the jobs until ctx ends, and then closes their store.
func (w *Watcher) Run(ctx context.Context) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	var decidedBy *ruleset.Ruleset
	var nextChange time.Time // when the verdicts change without a new order; zero: never
	for {
		select {
		case <-ctx.Done():
			w.Jobs.Close()
			w.asking.Wait()
			return
		case <-ticker.C:
		}
		now, _ := w.Clock.Span()
		latest := time.Unix(0, now.Late)
		active := w.Gateway.Ruleset()
		isDue := !nextChange.IsZero() && !latest.Before(nextChange)
		if active != nil && (active != decidedBy || isDue || w.Jobs.Undecided()) {
			w.decideJobs(active, now)
			decidedBy = active
			nextChange = active.Policy.NextChange(latest)
		}
		w.Jobs.CancelDue(ctx, w.ask, w.newStarter("cancellation at a provider"))
		w.Jobs.PollBills(ctx, w.ask, w.newStarter("usage of a background response"))
		w.Jobs.Flush()
		w.reportChanges()
	}
}

// newStarter returns a function that runs a task in a goroutine, for which Run waits at its end.
func (w *Watcher) newStarter(doing string) func(task func()) {
	return func(task func()) {
		w.asking.Go(func() { w.Guard.Do(doing, task) })
	}
}

// reportChanges tells operators who watch. It ignores the errors of the bus, because the control plane can ask for the jobs.
func (w *Watcher) reportChanges() {
	changed := w.Jobs.Changes(order.MaxWorks)
	if len(changed) == 0 || w.Bus == nil {
		return
	}
	changes := sharedjob.Changes{Gateway: w.Name, Works: changed}
	if data, err := follow.Encode(changes); err == nil {
		w.Bus.Publish(order.SubjectWorkChanged, data)
	}
}

// ask implements job.Ask.
func (w *Watcher) ask(ctx context.Context, j *job.Job, method, path string) (int, job.Report, error) {
	k := w.Gateway.Catalog()
	status, report, err := Ask(ctx, k, j, method, path, nil)
	if method == http.MethodPost {
		result := strconv.Itoa(status)
		if err != nil {
			result = "unreachable"
		}
		w.Cancels.WithLabelValues(result).Inc()
	}
	if status == http.StatusNotFound && j.Account != "" && j.Account != IdentifyAccount(k.Endpoints[j.Upstream]) {
		err = errors.New("the provider does not know the job, which was started with another key or address of this upstream")
	}
	return status, report, err
}

// IdentifyAccount returns a checksum of an upstream's address and key, which is too short to reveal the key. e may be nil.
func IdentifyAccount(e *catalog.Endpoint) string {
	if e == nil {
		return ""
	}
	sum := sha256.Sum256([]byte(e.BaseURL + "\n" + e.Key()))
	return hex.EncodeToString(sum[:2])
}

// Ask sends a request about a job to its provider, with the gateway's own credentials. body is JSON, or nil.
func Ask(ctx context.Context, k *catalog.Catalog, j *job.Job, method, path string, body []byte) (status int, report job.Report, err error) {
	endpoint := k.Endpoints[j.Upstream]
	if endpoint == nil {
		return 0, report, errors.New("the job's upstream is no longer configured")
	}
	api := wires.ByName(j.Wire)
	if api == nil {
		return 0, report, fmt.Errorf("this version of Andon does not support the API %q that started the job", j.Wire)
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var key *catalog.Key
	if endpoint.HasKey() {
		key = endpoint.ChooseKey(nil)
	}
	status, data, err := fetch(ctx, endpoint, key, api, j, method, path, body)
	if upstream.SaysKeyIsInvalid(status, data) {
		if other, _ := key.NoteRejected(); other != nil {
			status, data, err = fetch(ctx, endpoint, other, api, j, method, path, body)
		}
	}
	if status/100 == 2 {
		report, _ = job.ReadReport(data)
	}
	return status, report, err
}

// fetch makes one attempt of Ask. key may be nil.
func fetch(ctx context.Context, endpoint *catalog.Endpoint, key *catalog.Key, api wire.Wire, j *job.Job, method, path string, body []byte) (status int, data []byte, err error) {
	req := upstream.NewOutbound()
	defer req.Free()
	req.Host = endpoint.Host
	req.Credentials = endpoint.Credentials
	req.Method = method
	req.Path = endpoint.Host.AppendPath(req.Path, path)
	req.Query = endpoint.Host.Query(path, removeStreamOption(j.Query))
	req.AddHeader("Accept", "application/json")
	req.AddHeader("User-Agent", "andon-gateway")
	if body != nil {
		req.Body = body
		req.AddHeader("Content-Type", "application/json")
	}
	traits := api.Traits()
	if traits.VersionHeader != "" {
		req.AddHeader(traits.VersionHeader, traits.Version)
	}
	if traits.BetaHeader != "" && j.Beta != "" {
		req.AddHeader(traits.BetaHeader, j.Beta)
	}
	if key != nil {
		endpoint.AddKey(req, key, api, path)
	}
	return upstream.Fetch(ctx, upstream.HTTP{}, req, maxAnswer)
}

// removeStreamOption returns the query of the request that started a job, without the option that asks for events.
func removeStreamOption(query string) string {
	isStream := func(option string) bool { return option == "alt=sse" || option == "stream=true" }
	return strings.Join(slices.DeleteFunc(strings.Split(query, "&"), isStream), "&")
}
