package core_test

import (
	"strings"
	"testing"
	"time"

	"andon/internal/control/core"
	"andon/internal/domain/execution/actuator/driver"
)

func TestActuators_StandbysAreCompared(t *testing.T) {
	t.Parallel()
	lab := driver.Settings{Name: "lab", Models: []string{"a", "b"}, Kubernetes: driver.Kubernetes{Deployment: "large", Token: "one"}}
	same, other := lab, lab
	same.Models, same.Kubernetes.Token, same.Interval = []string{"b", "a"}, "two", time.Hour
	other.Kubernetes.Deployment = "small"
	for name, tc := range map[string]struct {
		standby  map[string]string
		all, lab bool
	}{
		"same":       {standby: driver.Digests([]driver.Settings{same})},
		"unreported": {},
		"missing":    {driver.Digests(nil), true, true},
		"different":  {driver.Digests([]driver.Settings{other}), true, true},
		"additional": {driver.Digests([]driver.Settings{lab, {Name: "sharing"}}), true, false},
	} {
		c := &core.Core{Cfg: core.Config{Actuators: []driver.Settings{lab}, Nodes: func() []core.Node {
			return []core.Node{{Name: "a:7070", Leader: true}, {Name: "b:7070", Actuators: tc.standby}}
		}}}
		if all, one := c.WarnOfActuators(""), c.WarnOfActuators("lab"); strings.Contains(all, "b:7070") != tc.all || (one != "") != tc.lab {
			t.Errorf("%s: the warnings are %q and %q", name, all, one)
		}
	}
}
