package control

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/sealing"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/order"
)

// TestCustodyModel lets operators, who join and leave, take any steps in any order, with
// restarts in between. It checks that nothing is sealed, unsealed or destroyed without a
// quorum of other current operators, that no copy is destroyed before the cooling-off
// period has ended, and that the model's stop matches the state of the case.
func TestCustodyModel(t *testing.T) {
	t.Parallel()
	signer, err := order.GenerateSigner()
	must(t, err)
	reached := map[string]int{}
	rapid.Check(t, func(t *rapid.T) {
		log := &memory{}
		clk := &clock{now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
		var current *state.State // of the control plane that was started last
		start := func() *Control {
			current = state.New()
			c, err := New(core.Config{Log: log, State: current, Signer: signer, Now: clk.Now, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			return c
		}
		c := start()
		ctx := context.Background()
		active := map[string]bool{}
		hire := func(n int) {
			id := "op-" + strconv.Itoa(n)
			_, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
				_, hash := operators.Secret(operators.TokenPrefix)
				return []core.Draft{{Kind: entry.TypeOperator, Body: entry.OperatorBody{ID: id, Name: id, Role: "administrator", Token: hash}}}, nil
			})
			if err != nil {
				t.Fatal(err)
			}
			active[id] = true
		}
		hired := 4
		for n := range hired {
			hire(n + 1)
		}
		spec := custody.CaseSpec{Level: "L6", Models: []string{"m"}, Reason: "r", LegalBasis: "l", Quorum: 2, CoolingOff: correction.Duration(time.Hour)}
		_, err := c.Execute(ctx, "op-1", func(s *state.State, now time.Time) ([]core.Draft, error) {
			cor := correction.Correction{ID: "c-1", AppliedAt: now, Kind: correction.Stop, Params: correction.Params{Level: "L4"}, Scope: correction.Scope{Models: spec.Models}, Reason: "r"}
			return []core.Draft{{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: cor}}, {Kind: custody.TypeOpened, Body: custody.OpenedBody{ID: "case-1", Correction: "c-1", CaseSpec: spec}}}, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		// The simple model: who proposed, and who approved when.
		proposer, yes := "op-1", map[string]time.Time{}
		agreed := func() (time.Time, bool) {
			var at []time.Time
			for id, when := range yes {
				if active[id] && id != proposer {
					at = append(at, when)
				}
			}
			slices.SortFunc(at, time.Time.Compare)
			if len(at) < 2 {
				return time.Time{}, false
			}
			return at[1], true
		}
		step := func(op, target, kind string, b custody.StepBody) bool {
			return c.sealing.CustodyStep(ctx, &state.Operator{ID: op, Roles: authority.All}, "case-1", target, kind, b) == nil
		}
		yesNo := true
		for range 400 {
			op := "op-" + strconv.Itoa(rapid.IntRange(1, hired).Draw(t, "op"))
			k := current.Cases["case-1"]
			m := "m-" + strconv.Itoa(1+rapid.IntRange(0, len(k.Copies)).Draw(t, "copy"))
			action := rapid.SampledFrom([]string{custody.ActionSeal, custody.ActionUnseal, custody.ActionDestroy, custody.ActionDestroy, custody.ActionDestroy, custody.ActionDestroy, custody.ActionDestroy}).Draw(t, "action")
			what := rapid.IntRange(0, 24).Draw(t, "step")
			if k.State == custody.CaseSealed && rapid.IntRange(0, 9).Draw(t, "on") > 0 { // prefer the next steps, or few runs get to the end
				what = rapid.SampledFrom([]int{9, 10, 11, 12, 17, 18, 19, 20, 21, 22, 23}).Draw(t, "next")
			}
			switch what {
			case 0:
				if rare := rapid.IntRange(0, 9).Draw(t, "found") == 0; (len(k.Copies) == 0 || rare && len(k.Copies) < 3) && step(op, "", custody.TypeListed, &custody.CopyStep{Kind: "weights", Location: "l", Holder: "h", Digest: digestA}) {
					yes = map[string]time.Time{}
				}
			case 1, 2:
				step(op, "", custody.TypeDeclared, &custody.InventoryStep{None: custody.CopyKinds[1:], Statement: "s"})
			case 3, 4, 5:
				to := "op-" + strconv.Itoa(rapid.IntRange(1, hired).Draw(t, "to"))
				step(op, "", custody.TypeOffered, &custody.TransferStep{Copy: m, To: to, Holder: "h", Location: "l", Seal: "s"})
			case 6, 7, 8:
				if n := len(k.Transfers); n > 0 {
					last := k.Transfers[n-1]
					if step(op, last.ID, custody.TypeTaken, &custody.AcceptStep{Digest: digestA}) && (last.To != op || last.From == op) {
						t.Fatal("custody went to one who was not named")
					}
				}
			case 9:
				if again := rapid.IntRange(0, 5).Draw(t, "anew") == 0; (k.Motion == nil || again) && step(op, "", custody.TypeProposed, &custody.ProposeStep{Action: action, Reason: "r"}) {
					proposer, yes = op, map[string]time.Time{}
				}
			case 10, 11, 12, 13:
				if k.Motion != nil {
					action = k.Motion.Action
				}
				if step(op, "", custody.TypeApproved, &custody.ApproveStep{Action: action, Reason: "r"}) {
					if _, twice := yes[op]; twice || op == proposer || !active[op] {
						t.Fatalf("%s counts although it proposed, counts already, or is gone", op)
					}
					yes[op] = clk.Now()
				}
			case 14, 15:
				_, ok := agreed()
				if step(op, "", custody.TypeSealed, &custody.SealStep{Reason: "r"}) {
					if !ok {
						t.Fatal("sealed without a quorum")
					}
					reached["sealed"]++
					proposer, yes = "", map[string]time.Time{}
				}
			case 16:
				_, ok := agreed()
				if step(op, "", custody.TypeUnsealed, &custody.UnsealStep{Reason: "r"}) {
					if !ok {
						t.Fatal("unsealed without a quorum")
					}
					reached["unsealed"]++
				}
			case 17:
				step(op, "", custody.TypeLegalHold, &custody.LegalHoldStep{Clear: &yesNo, CheckedBy: "c", Reference: "r"})
			case 18, 19:
				at, ok := agreed()
				if step(op, m, custody.TypeDestroying, &custody.DestroyStep{Method: "m"}) && (!ok || clk.Now().Before(at.Add(time.Hour))) {
					t.Fatal("destroyed without a quorum, or too early")
				}
			case 20, 21:
				step(op, m, custody.TypeWitnessed, &custody.WitnessStep{Statement: "s"})
			case 22:
				if step(op, "", custody.TypeDestroyed, &custody.FinishStep{Reason: "r"}) {
					reached["destroyed"]++
				}
			case 23:
				clk.advance(time.Duration(rapid.IntRange(1, 240).Draw(t, "minutes")) * time.Minute)
			case 24:
				switch rapid.IntRange(0, 5).Draw(t, "rare") {
				case 0:
					c = start()
				case 1:
					if hired < 7 && len(active) > 3 {
						if _, err := c.Execute(ctx, core.System, func(s *state.State, _ time.Time) ([]core.Draft, error) {
							if !s.Operators[op].Active() {
								return nil, nil
							}
							return []core.Draft{{Kind: custody.TypeOpRemoved, Body: entry.RemovedOperatorBody{ID: op, Reason: "left"}}}, nil
						}); err != nil {
							t.Fatal(err)
						}
						delete(active, op)
						hired++
						hire(hired)
					}
				case 2:
					if rapid.IntRange(0, 5).Draw(t, "gives up") == 0 && step(op, "", custody.TypeWithdrawn, &custody.WithdrawStep{Reason: "r"}) {
						proposer, yes = "", map[string]time.Time{}
					}
				}
			}
			k = current.Cases["case-1"]
			r := current.Correction("c-1")
			level := map[string]string{custody.CaseOpen: "L4", custody.CaseSealed: "L5", custody.CaseDestroyed: "L6"}[k.State]
			if level != "" && (r.Params.Level != level || r.Gone != "") || level == "" && r.Gone != "lifted" {
				t.Fatalf("the case is %s, and the stop %s %s", k.State, r.Params.Level, r.Gone)
			}
			if k.State == custody.CaseDestroyed {
				cert := sealing.Certificate(current, k)
				if err := cert.Check(); err != nil {
					t.Fatal(err)
				}
			}
			if !k.Live() {
				break
			}
		}
		before := current
		start()
		if a, b := core.Body(current.Cases["case-1"]), core.Body(before.Cases["case-1"]); string(a) != string(b) {
			t.Fatalf("another process reads another case:\n%s\n%s", a, b)
		}
	})
	t.Log(reached)
	if reached["sealed"] == 0 || !testing.Short() && (reached["destroyed"] == 0 || reached["unsealed"] == 0) { // few rounds may miss a state
		t.Error("the steps lead nowhere, so nothing is tested:", reached)
	}
}
