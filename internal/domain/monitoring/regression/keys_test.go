package regression

import (
	"bytes"
	"encoding/gob"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"
)

// reportEvery is how often a gateway reports its totals.
const reportEvery = 10 * time.Second

var shopKey = Caller{Org: "acme", Key: "k-1"}

// keyTraffic feeds the responses of one API key into a KeyRates.
type keyTraffic struct {
	KeyRates
	age   time.Duration
	sent  int
	found []KeyRise
}

// report sends some reports, in each of which the first declined of all responses are declined. The responses belong
// to users in turn, or to none if users is 0.
func (k *keyTraffic) report(reports, declined, all, users int) {
	for range reports {
		k.age += reportEvery
		for i := range all {
			r := Responses{Trials: 1, Caller: shopKey, Model: "big", At: released.Add(k.age)}
			if i < declined {
				r.Events = 1
				k.sent++
			}
			if users > 0 {
				r.User = "user-" + strconv.Itoa(k.sent%users)
			}
			k.Add(r)
		}
		k.found = append(k.found, k.FindRises()...)
	}
}

func TestKeyRates_ReportsOnlyAClearRiseToAMajority(t *testing.T) {
	t.Parallel()
	type phase struct{ reports, declined, all, users int }
	calm := phase{60, 0, 10, 8}
	for name, c := range map[string]struct {
		phases []phase
		rises  int
	}{
		"two thirds after 60 answers":    {[]phase{{6, 0, 10, 8}, {12, 6, 9, 8}}, 1},
		"just over half":                 {[]phase{calm, {60, 51, 100, 8}}, 1},
		"exactly half":                   {[]phase{calm, {60, 50, 100, 8}}, 0},
		"20 responses":                   {[]phase{calm, {1, 20, 20, 0}}, 1},
		"19 responses":                   {[]phase{{1, 0, 600, 0}, {1, 19, 19, 0}}, 0},
		"three users":                    {[]phase{calm, {6, 10, 10, 3}}, 1},
		"two users":                      {[]phase{calm, {60, 100, 100, 2}}, 0},
		"no named users":                 {[]phase{{6, 0, 10, 0}, {6, 7, 10, 0}}, 1},
		"a steady third":                 {[]phase{{600, 3, 9, 8}}, 0},
		"a key that was always declined": {[]phase{{600, 10, 10, 8}}, 0},
		"too short a past":               {[]phase{{1, 0, 3, 8}, {6, 10, 10, 8}}, 0},
		"from a third to two thirds":     {[]phase{{600, 3, 9, 8}, {30, 6, 9, 8}}, 1},
		"a drift of a busy key":          {[]phase{{60, 450, 1000, 8}, {60, 600, 1000, 8}}, 0},
		"a rise that lasts":              {[]phase{calm, {1, 55, 100, 8}, {600, 90, 100, 8}}, 1},
		"a second rise after a recovery": {[]phase{calm, {600, 9, 10, 8}, {12, 0, 10, 8}, {6, 9, 10, 8}}, 2},
	} {
		var k keyTraffic
		for _, p := range c.phases {
			k.report(p.reports, p.declined, p.all, p.users)
		}
		if len(k.found) != c.rises {
			t.Errorf("%s: want %d rises, got %+v", name, c.rises, k.found)
		}
	}
}

func TestKeyRates_FindsAReconsideredRiseOnlyIfItGoesOn(t *testing.T) {
	t.Parallel()
	for declined, want := range map[int]int{0: 1, 9: 2} {
		var k keyTraffic
		k.report(10, 0, 10, 8)
		k.report(5, 9, 10, 8)
		k.Reconsider(k.found[0])
		k.report(10, declined, 10, 8)
		if len(k.found) != want {
			t.Errorf("with %d of 10 declined afterward, the rises are %+v", declined, k.found)
		}
	}
}

func TestKeyRates_FindsAGradualRollout(t *testing.T) {
	t.Parallel()
	var k keyTraffic
	k.report(360, 1, 100, 50)
	for percent := range 70 {
		k.report(6, percent, 100, 50)
	}
	if len(k.found) != 1 {
		t.Errorf("want one rise, got %+v", k.found)
	}
}

func TestKeyRates_IgnoresTwoUsersBesideASteadyThird(t *testing.T) {
	t.Parallel()
	var k keyTraffic
	k.report(100, 10, 30, 50)
	for range 100 {
		for _, user := range []string{"ann", "bea"} {
			k.Add(Responses{Events: 50, Trials: 50, Caller: shopKey, User: user, Model: "big", At: released.Add(k.age + reportEvery)})
		}
		k.report(1, 10, 30, 50)
	}
	if len(k.found) > 0 {
		t.Errorf("two users have caused the rises %+v", k.found)
	}
}

func TestKeyRates_ReportsARiseWithin100Responses(t *testing.T) {
	t.Parallel()
	var delays []int
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 3))
		var k keyTraffic
		reportAt := func(rate float64) {
			declined := 0
			for range 10 {
				if random.Float64() < rate {
					declined++
				}
			}
			k.report(1, declined, 10, 8)
		}
		for range 10 {
			reportAt(0.01)
		}
		delay := 0
		for ; len(k.found) == 0 && delay <= 100; delay += 10 {
			reportAt(2.0 / 3)
		}
		delays = append(delays, delay)
	}
	slices.Sort(delays)
	t.Logf("the rise was found after %d to %d responses, with a median of %d", delays[0], slices.Max(delays), delays[len(delays)/2])
	if slices.Max(delays) > 100 {
		t.Error("a rise was missed or late")
	}
}

func TestKeyRates_KeepsTheEarlierRateWhenStored(t *testing.T) {
	t.Parallel()
	var k keyTraffic
	k.report(100, 1, 100, 8)
	var stored bytes.Buffer
	if err := gob.NewEncoder(&stored).Encode(&k.KeyRates); err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(stored.Bytes(), []byte("user-")) {
		t.Error("a user's pseudonym is stored")
	}
	k.KeyRates = KeyRates{}
	if err := gob.NewDecoder(&stored).Decode(&k.KeyRates); err != nil {
		t.Fatal(err)
	}
	k.report(1, 70, 100, 8)
	want := KeyRise{
		Measure: Declined, Before: Rate{100, 10_000}, After: Rate{70, 100},
		Caller:  shopKey,
		Model:   "big",
		Since:   released.Add(k.age - 2*reportEvery),
		FoundAt: released.Add(k.age),
	}
	if len(k.found) != 1 || k.found[0] != want {
		t.Errorf("got %+v, want %+v", k.found, want)
	}
}

func TestKeyRates_HasBoundedMemory(t *testing.T) {
	t.Parallel()
	var k keyTraffic
	for i := range 2 * MaxKeys {
		at := released.Add(time.Duration(i) * time.Second)
		k.Add(Responses{Trials: 1, Caller: Caller{Key: strconv.Itoa(i)}, At: at})
		k.Add(Responses{Events: 1, Trials: 9, Caller: shopKey, User: strconv.Itoa(i), Model: strconv.Itoa(i), At: at})
	}
	k.FindRises()
	active := k.Keys[shopKey]
	if len(k.Keys) > MaxKeys || active.Earlier.Trials < 9*MaxKeys {
		t.Errorf("there are %d keys, and the active one has %d earlier responses", len(k.Keys), active.Earlier.Trials)
	}
	if len(active.Slots) > maxSlots || max(len(active.Slots[0].Users), len(active.Slots[0].Models)) > maxLeaders {
		t.Errorf("the active key has the slots %+v", active.Slots)
	}
	k.ForgetIdle(active.SeenAt.Add(forgetKeyAfter))
	if len(k.Keys) != 2 {
		t.Errorf("%d keys are left after 30 days, want the two newest", len(k.Keys))
	}
}
