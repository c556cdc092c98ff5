package integration

import (
	"encoding/json/jsontext"
	"fmt"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// verdictTally counts corrections that probes have not reached at every gateway yet, by their verdict.
type verdictTally struct{ verified, doubtful int }

func tallyUnprobed(t *testing.T, in *apptest.Installation) (blocks, others verdictTally) {
	for _, v := range require(ops.Do(t.Context(), in.Operator, ops.Call(ops.ListCorrections))).Corrections {
		counts := &others
		if len(v.Scope.Orgs) > 0 {
			counts = &blocks
		}
		switch {
		case v.Verified.State == verdict.Effective:
		case v.Assessment.IsVerified():
			counts.verified++
		default:
			counts.doubtful++
		}
	}
	return blocks, others
}

func TestAssessment_NewPodAmongManyBlocks(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{})
		create := func(body string) {
			require(0, in.Operator.Do(t.Context(), "POST", "/corrections", nil, jsontext.Value(body), new(api.Correction)))
		}
		// Two corrections of other forms lie far apart, so probes reach at most one of them early.
		for i := range 600 {
			org := fmt.Sprint("acme-", i)
			in.CreateKey(org)
			create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["` + org + `"]},"reason":"abuse"}`)
			switch i {
			case 0:
				create(`{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]},"reason":"harmful"}`)
			case 300:
				create(`{"kind":"access","params":{"mode":"block"},"scope":{"keys":["k-1"]},"reason":"leaked"}`)
			}
		}
		time.Sleep(4 * time.Minute)
		if blocks, _ := tallyUnprobed(t, in); blocks != (verdictTally{}) {
			t.Fatalf("probes have not reached all blocks at the first pod: %+v", blocks)
		}

		in.ReplaceGateway("gateway-1")
		time.Sleep(31 * time.Second)
		blocks, others := tallyUnprobed(t, in)
		if blocks.verified == 0 || blocks.doubtful > 0 {
			t.Errorf("with a replica, the unprobed blocks are %+v, want all verified", blocks)
		}
		if others.verified > 0 || others.doubtful == 0 {
			t.Errorf("the unprobed corrections of other forms are %+v, want all doubtful", others)
		}

		in.RollOut(apptest.DefaultConfig + "    - {name: sim-coder, upstream: sim}\n")
		time.Sleep(31 * time.Second)
		if blocks, _ := tallyUnprobed(t, in); blocks.verified > 0 || blocks.doubtful == 0 {
			t.Errorf("with other settings, the unprobed blocks are %+v, want all doubtful", blocks)
		}
	})
}
