package fleet

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/counts"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/sharedjob"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes/sums"
	"andon/order"
)

// Dependencies is all that this package needs from the packages above it, which it cannot import. Every field is
// required. Unless its comment says otherwise, a function is called under the state's lock, so it must not wait.
type Dependencies struct {
	Probes       Probes
	UsageSources UsageSources
	Responses    Responses
	Outages      Outages

	// Results has the sums of what callers got.
	Results *sums.Sums
	// SharedJobs has the background jobs of all gateways.
	SharedJobs *sharedjob.Book

	// OrderKey returns the key that signs orders now.
	OrderKey func() order.PublicKey
	// TakeSnapshot returns what gateways enforce, for a forecast.
	TakeSnapshot func(effect.Catalog, *state.State, time.Time) *effect.Snapshot

	// ReadStages makes restorations take in the counts that gateways have reported.
	ReadStages func(*state.State)
	// ListUnwatchedStages returns the stages that gateways have to close, for order.Lease.Unwatched.
	ListUnwatchedStages func() []string

	// ListLostCounts returns why limits lack counts, latest first.
	ListLostCounts func() []counts.Loss
	// CountDisplaced returns how many callers of a block have come back under another name.
	CountDisplaced func(block string) int

	// CountServed returns how many responses since a time have given each name, by entry. It is called without locks.
	CountServed func(ctx context.Context, since time.Time) map[string]map[string]int64
	// FindHolds returns the holds of a request. It is called without locks.
	FindHolds func(requestID string) []api.HoldStatus
	// FindRequestID returns the ID of the newest request whose response has a provider's ID, or "". It is called without locks.
	FindRequestID func(ctx context.Context, providerID string) (string, error)
	// FindStored returns the record that ClickHouse has of a request, or nil. It is called without locks.
	FindStored func(ctx context.Context, requestID string) (*order.RecordedRequest, error)
}

// Responses is package responses, which knows what providers' responses have shown about stops.
type Responses interface {
	// AddDoubts adds the reasons to believe that a stop's callers get the stopped model under another name.
	AddDoubts(s *state.State, found *Findings, r *state.Record, enforcing []*registry.Point)
	// ListAdvice returns a warning for each model whose responses a stop keeps withholding.
	ListAdvice(s *state.State, r *state.Record) []api.Warning
}

// Outages is package failovers, which knows what has become of an outage and what would help.
type Outages interface {
	ViewOutage(s *state.State, op *state.Operator, record outage.Record) *api.Outage
	MeasureOutage(record outage.Record) outage.Figures
	SuggestAfterFailedFailover(s *state.State, failover *state.Record) api.Step
}

// Connect gives the service its dependencies, and fails if one is missing. Call it before the control plane starts.
func (c *Service) Connect(above Dependencies) error {
	var missing []string
	for field, value := range reflect.ValueOf(above).Fields() {
		if value.IsNil() {
			missing = append(missing, field.Name)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("package fleet lacks the dependencies %s; set them in internal/control/assemble.go", strings.Join(missing, ", "))
	}
	c.above = above
	return nil
}

// Probes returns Dependencies.Probes.
func (c *Service) Probes() Probes { return c.above.Probes }

// UsageSources returns Dependencies.UsageSources.
func (c *Service) UsageSources() UsageSources { return c.above.UsageSources }

// Responses returns Dependencies.Responses.
func (c *Service) Responses() Responses { return c.above.Responses }

// Results returns Dependencies.Results. Only package detection adds to them.
func (c *Service) Results() *sums.Sums { return c.above.Results }
