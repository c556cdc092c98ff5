package app

import (
	"testing"
)

func (m *member) checkProfile(base, path, token string, want int) string {
	m.t.Helper()
	status, _, body := m.do("GET", base+"/debug/pprof/"+path, token, "")
	if status != want {
		m.t.Errorf("%s/debug/pprof/%s: status %d, want %d: %.200q", base, path, status, want, body)
	}
	return body
}

// checkProfileAccess checks that a control plane with profiles serves them only to administrators.
func (m *member) checkProfileAccess() {
	m.t.Helper()
	var commander struct {
		Token string `json:"token"`
	}
	m.call("POST", "/operators", `{"name":"ann","roles":["commander","approver"]}`, &commander)
	for _, path := range []string{"", "goroutine?debug=1"} {
		m.checkProfile(m.a.ControlURL(), path, "", 401)
		m.checkProfile(m.a.ControlURL(), path, "op_unknown", 401)
		m.says(m.checkProfile(m.a.ControlURL(), path, commander.Token, 403), "requires the role administrator")
		m.says(m.checkProfile(m.a.ControlURL(), path, m.a.OperatorToken, 200), "goroutine")
	}
}

func TestProfiles_AreOffByDefault(t *testing.T) {
	t.Parallel()
	m := &member{installation: &installation{t: t}, cfg: *local(t)}
	defer m.stop()
	m.start()
	m.says(m.checkProfile(m.a.AdminURL(), "heap", "", 404), "gateway.pprof")
	m.says(m.checkProfile(m.a.ControlURL(), "heap", m.a.OperatorToken, 404), "control.pprof")
}

func TestProfiles_AreServedWithLimits(t *testing.T) {
	t.Parallel()
	m := &member{installation: &installation{t: t}, cfg: *local(t)}
	m.cfg.Control.Pprof = true
	m.cfg.Gateway.Pprof = true
	defer m.stop()
	m.start()
	m.checkProfileAccess()
	m.says(m.checkProfile(m.a.AdminURL(), "heap", "", 200), "\x1f\x8b") // It is compressed with gzip.
	if !testing.Short() {
		m.says(m.checkProfile(m.a.ControlURL(), "profile?seconds=1", m.a.OperatorToken, 200), "\x1f\x8b")
		m.says(m.checkProfile(m.a.AdminURL(), "trace", "", 200), " trace")
	}
	for path, want := range map[string]int{
		"cmdline":            404,
		"profile?seconds=51": 400,
		"profile?seconds=0":  400,
		"trace?seconds=long": 400,
		"heap?seconds=5":     400,
		"goroutine?debug=2":  400,
	} {
		m.checkProfile(m.a.AdminURL(), path, "", want)
		m.checkProfile(m.a.ControlURL(), path, m.a.OperatorToken, want)
	}
}

// The leader has no profiles here, so those that arrive are the standby's own.
func TestProfiles_StandbyServesItsOwn(t *testing.T) {
	t.Parallel()
	database := newClusterDatabase(t)
	leader := newMember(t, database, "gw-1").start()
	standby := newMember(t, database, "gw-2")
	standby.cfg.Control.Pprof = true
	standby.start().awaitFleet(2)
	standby.checkProfileAccess()
	leader.checkProfile(leader.a.ControlURL(), "goroutine", leader.a.OperatorToken, 404)
}
