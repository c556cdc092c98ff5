package control

import (
	"strings"
	"testing"
)

// What a load adds is in force while its removals wait, so the warnings about it cannot wait.
func TestLoadThatWaitsStillWarns(t *testing.T) {
	w := newWorld(t, nil)
	tok := w.rules(house, nil)
	w.load(201, "banned?dimension=users&reason=r", numbered(1, 10))
	w.create(blockBanned)
	for _, c := range []struct {
		operator, number string
		status           int
	}{{"res", "4.91712E+11", 403}, {"com", "5.12345E+11", 202}} {
		status, p, data := w.by(tok[c.operator], "PUT", "/lists/banned?reason=r", c.number+"\n"+numbered(2, 10))
		said := string(data)
		if status >= 400 {
			said = p.Detail
		}
		if status != c.status || !strings.Contains(said, c.number) {
			t.Errorf("%s: %d %s", c.operator, status, said)
		}
	}
}
