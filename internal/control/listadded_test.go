package control

import (
	"slices"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func hasWarningCode(all []api.Warning, code string) bool {
	return slices.ContainsFunc(all, func(w api.Warning) bool { return w.Code == code })
}

func TestListLoad_KeepsEntriesAddedByHand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const path = "banned?dimension=users&reason=r"
		w := newWorld(t, nil)
		w.load(201, path, "u-1\nu-2\n")
		w.ok(200, "POST", "/lists/banned/add", `{"entries":["Mallory","u-9"],"reason":"r"}`, nil)
		w.restart()

		before := w.revision()
		v := w.load(200, path, "u-1\nu-2\n")
		if l := v.Load; l.Added != 0 || l.Removed != 0 || l.Kept != 2 || v.Entries != 4 || !hasWarningCode(v.Warnings, "list_kept") || w.revision() != before {
			t.Errorf("the unchanged file: %s", jsonText(v))
		}
		v = w.load(200, path, "u-1\nu-3\n")
		if l := v.Load; l.Added != 1 || l.Removed != 1 || l.Kept != 2 || v.Entries != 4 {
			t.Errorf("a changed file: %s", jsonText(v))
		}
		if got := w.on("banned", "u-1", "u-2", "u-3", "u-9", "MALLORY"); got != "u-1 u-3 u-9 MALLORY" {
			t.Errorf("listed after the load: %s", got)
		}

		w.ok(200, "POST", "/lists/banned/remove", `{"entries":["mallory"],"reason":"r"}`, nil)
		if v = w.load(200, path, "u-1\nu-3\n"); v.Load.Kept != 1 || w.on("banned", "Mallory", "u-9") != "u-9" {
			t.Errorf("after a removal in another spelling: %s", jsonText(v))
		}
		if v = w.load(200, path+"&drop_added=true", "u-1\nu-3\n"); v.Load.Removed != 1 || v.Load.Kept != 0 || w.on("banned", "u-9") != "" {
			t.Errorf("with drop_added: %s", jsonText(v))
		}
	})
}

func TestListLoad_KeepsAPrefixAddedByHand(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.load(201, "nets?dimension=ips&reason=r", "192.0.2.1\n")
		w.ok(200, "POST", "/lists/nets/add", `{"entries":["198.51.100.0/24"],"reason":"r"}`, nil)
		w.load(200, "nets?reason=r", "192.0.2.2\n")
		if got := w.on("nets", "192.0.2.1", "192.0.2.2", "198.51.100.7"); got != "192.0.2.2 198.51.100.7" {
			t.Errorf("listed after the load: %s", got)
		}
	})
}
