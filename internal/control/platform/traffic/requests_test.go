package traffic

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"andon/api"
	"andon/order"
)

// TestShortAnswersMakeTheSamePage compares the page that is made of short answers with that of all
// requests, for fleets whose traffic is even and for those in which one gateway has most of it.
func TestShortAnswersMakeTheSamePage(t *testing.T) {
	random, again, once := rand.New(rand.NewPCG(1, 2)), 0, 0
	for range 300 {
		gateways, limit, skew := 1+random.IntN(60), 1+random.IntN(60), random.IntN(2)*random.IntN(100)
		ask := order.RequestsAsk{Limit: limit + 1, Oldest: random.IntN(2) == 0}
		recorded, all := make([][]order.RecordedRequest, gateways), []string{}
		for i := range random.IntN(400) { // in the order of the page
			at, g := time.Unix(int64(1000-i), 0), random.IntN(gateways)
			if ask.Oldest {
				at = time.Unix(int64(i), 0)
			}
			if random.IntN(100) < skew {
				g = 0
			}
			recorded[g], all = append(recorded[g], order.RecordedRequest{ID: strconv.Itoa(i), At: at}), append(all, strconv.Itoa(i))
		}
		rounds := 0
		m, err := gatherPage(ask, gateways, func(q *order.RequestsAsk, add func(*order.Requests)) ([]api.MissingRecord, error) {
			rounds++
			for _, list := range recorded {
				add(&order.Requests{Total: int64(len(list)), Requests: list[:min(len(list), q.Limit)]})
			}
			return nil, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		page, got := m.page(limit), []string{}
		for _, r := range page.Requests {
			got = append(got, r.ID)
		}
		if !slices.Equal(got, all[:min(len(all), limit)]) || (page.Next != "") != (len(all) > limit) || page.Total != int64(len(all)) {
			t.Fatalf("%d gateways, %d of %d requests: %v, next %q, total %d", gateways, limit, len(all), got, page.Next, page.Total)
		}
		if rounds > 1 {
			again++
		} else {
			once++
		}
	}
	if again == 0 || once < again {
		t.Errorf("%d pages took one question, and %d two", once, again)
	}
}

func TestOnlyCompleteCountsAreKeptLonger(t *testing.T) {
	for _, missing := range [][]api.MissingRecord{nil, {{Gateway: "gw-2", Why: "it is silent"}}} {
		var k cache[string, api.Traffic]
		counts := 0
		get := func(second int64, age time.Duration) int {
			_, _ = k.get("", time.Unix(second, 0), age, func() (*api.Traffic, []api.MissingRecord, error) { counts++; return nil, missing, nil })
			return counts
		}
		got := []int{get(0, kept), get(1, kept), get(10, 30*time.Second), get(12, kept), get(42, 30*time.Second)}
		if n := len(missing); !slices.Equal(got, []int{1, 1, 1 + n, 2 + n, 3 + n}) {
			t.Errorf("with %d gateways missing, they were asked %v times", n, got)
		}
	}
}
