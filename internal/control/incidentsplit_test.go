package control

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestSplit_MovesACorrection(t *testing.T) {
	t.Parallel()
	for kind, mode := range map[string]string{"incident": "enforce", "exercise": "shadow"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := newWorld(t, nil)
				block := func(user, incident string) {
					w.create(`{"kind":"access","params":{"mode":"block"},"mode":"` + mode + `","scope":{"users":["` + user + `"]},"incident":"` + incident + `","reason":"r"}`)
				}
				w.open(`{"title":"two causes","kind":"` + kind + `"}`)
				w.open(`{"title":"unrelated","kind":"` + kind + `"}`)
				block("u-1", "i-1")
				block("u-2", "i-1")
				block("u-3", "i-2")
				w.bad(422, "invalid_field", "POST", "/incidents/i-1/split", `{"title":"part","corrections":["c-3"],"reason":"r"}`)
				w.ok(201, "POST", "/incidents/i-1/split", `{"title":"part","corrections":["c-2"],"reason":"r"}`, nil)
				w.restart()
				if stays, moved := w.get("c-1").Incident, w.get("c-2").Incident; stays != "i-1" || moved != "i-3" {
					t.Errorf("c-1 belongs to %s, and c-2 to %s", stays, moved)
				}
			})
		})
	}
}
