package drill_test

import (
	"errors"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/preparation/drill"
	"andon/order"
)

func TestConformance_RefusesAnyOtherCorrection(t *testing.T) {
	t.Parallel()
	var k drill.Book
	applier(t)(k.Start(start, drill.Started{ID: "dr-1", What: drill.Conformance}))
	for name, change := range map[string]func(*correction.Correction){
		"another model": func(c *correction.Correction) { c.Scope.Models = append(c.Scope.Models, "sim-large") },
		"all requests":  func(c *correction.Correction) { c.Scope = correction.Scope{All: true} },
		"another kind":  func(c *correction.Correction) { c.Kind, c.Params.Mode = correction.Access, "allow_only" },
		"no expiry":     func(c *correction.Correction) { c.ExpiresAt = time.Time{} },
	} {
		stop := drill.CheckStop("dr-1", start.At)
		change(&stop)
		if _, err := k.Order(drill.Ordered{ID: "dr-1", Correction: stop}, &order.Order{}); !errors.Is(err, api.ErrInconsistent) {
			t.Errorf("%s: %v", name, err)
		}
	}
	stop := drill.CheckStop("dr-1", start.At)
	applier(t)(k.Order(drill.Ordered{ID: "dr-1", Correction: stop}, &order.Order{}))
	if err := stop.Validate(start.At); err != nil {
		t.Errorf("the stop is not valid: %v", err)
	}
	aborted := drill.Finished{ID: "dr-1", State: drill.Aborted, Conformed: &drill.Conformed{Level: 3, Gateways: []string{"gw-1"}}}
	if _, err := k.Finish(start, aborted, &order.Order{}, nil); !errors.Is(err, api.ErrInconsistent) {
		t.Errorf("an aborted check got a level: %v", err)
	}
}
