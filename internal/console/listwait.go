package console

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/ops"
)

// readLists returns named lists, and the live gateways that lack the current version of one of them.
// Those cannot tell who is on it, and a preview would count none of their requests.
func readLists(v *visit, names []string) (lists []api.List, lacking []string, err error) {
	for _, name := range names {
		l, err := fetch(v, ops.Call(ops.GetList, name))
		if err != nil {
			return nil, nil, err
		}
		lists = append(lists, l)
		for _, p := range l.Points {
			if !p.Stale && p.State != "held" && !slices.Contains(lacking, p.Name) {
				lacking = append(lacking, p.Name)
			}
		}
	}
	return lists, lacking, nil
}

// waitForLists is how long a new list waits for gateways, so that the next page can count its reach.
const waitForLists = 3 * time.Second

// awaitLists waits until every live gateway has the lists, at most for limit. It reports nothing:
// the next page reads the lists again, and says what is missing.
func awaitLists(v *visit, names []string, limit time.Duration) {
	over := time.After(limit)
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		if _, lacking, err := readLists(v, names); err != nil || len(lacking) == 0 {
			return
		}
		select {
		case <-time.After(pause):
		case <-over:
			return
		case <-v.r.Context().Done():
			return
		}
	}
}
