package console

import "andon/api"

// coverCells is how many cells the picture of the gateways has at most. With more gateways, a
// cell is a share of them.
const coverCells = 60

// fewCells is how many cells the picture has room for at least, so that a single one looks like a cell.
const fewCells = 12

// states are the states of gateways, in the order in which the picture shows them.
var states = []string{"synced", "sent", "stale", "refused"}

// cover is a picture of the states of all gateways.
type cover struct {
	Width int
	Cells []cell
	Count map[string]int // by state
}

// cell is one gateway, or a share of them.
type cell struct {
	X     int
	State string
}

func coverOf(all []api.Point) cover {
	c := cover{Count: map[string]int{"synced": 0, "sent": 0, "stale": 0, "refused": 0}}
	for i := range all {
		c.Count[all[i].State]++
	}
	for _, state := range states {
		n := c.Count[state]
		if len(all) > coverCells && n > 0 { // no state disappears
			n = max(1, n*coverCells/len(all))
		}
		for range n {
			c.Cells = append(c.Cells, cell{20 * len(c.Cells), state})
		}
	}
	c.Width = 20*max(len(c.Cells), fewCells) - 2 // no gap after the last
	return c
}

// follows reports whether a gateway enforces the newest order, or is about to.
func follows(p *api.Point) bool { return p.State != "stale" && p.State != "refused" }

// silent returns how many gateways do not follow.
func silent(all []api.Point) (n int) {
	for i := range all {
		if !follows(&all[i]) {
			n++
		}
	}
	return n
}
