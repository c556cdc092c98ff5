//go:build slow

package app

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/execution/actuator/driver"
	"andon/internal/lib/postgres/pgtest"
)

// addFileActuator adds the actuator "lab", whose target is disabled while a file exists.
func (m *member) addFileActuator(off string) *member {
	m.cfg.Control.Actuators = []driver.Settings{{Name: "lab", Interval: time.Second, Timeout: time.Hour, Command: driver.Command{
		Disable: []string{"touch", off}, Enable: []string{"rm", "-f", off},
		Check: []string{"sh", "-c", `test -e "$0" && echo disabled || echo enabled`, off}}}}
	return m
}

// forgetAllButGateway deletes what a stopped control plane knows, as if it had been replaced by a new pod.
func (m *member) forgetAllButGateway() {
	layout := m.cfg.Layout()
	for _, name := range []string{layout.Node(), filepath.Dir(layout.StateCache()), m.cfg.ErasuresFile(), m.cfg.RevocationsFile()} {
		m.check(os.RemoveAll(name))
	}
}

func (m *member) awaitInStatus(text string) {
	m.t.Helper()
	m.eventually("the overview says: "+text, func() bool { return strings.Contains(m.fetch("/overview"), text) })
}

func TestCluster_ALossThatOnlyAGatewayKnowsEndsLoginSessions(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	m := newMember(t, database, "gw-1").start()
	key := m.createKey()
	browser := m.visitor(m.a.admits.Load().LocalLink(firstOperator, false))
	session := browser.client.Jar.Cookies(browser.at)[0].Value
	callAsBrowser := func(method, path string) int {
		status, _, _ := m.do(method, m.a.ControlURL()+"/api/v1"+path, session, "")
		return status
	}
	rollBack := snapshotDatabase(t, database)
	if status := callAsBrowser("DELETE", "/session"); status != 200 {
		t.Fatal("cannot log out: ", status)
	}
	m.stopModel("sim-large")
	m.awaitStatus(key, "sim-large", 503)
	m.stop()
	rollBack()
	m.forgetAllButGateway()
	m.check(os.RemoveAll(filepath.Join(m.cfg.Layout().Gateway("gw-1"), "witness"))) // Only its policy shows the loss.
	m.start().awaitInStatus("c-1 was recovered")
	if status := callAsBrowser("GET", "/whoami"); status != 401 {
		t.Errorf("the ended login session gets %d", status)
	}
}

func TestCluster_AGatewayKnowsOfALostActuatorCommand(t *testing.T) {
	t.Parallel()
	database, off := pgtest.URL(t), filepath.Join(t.TempDir(), "off")
	m := newMember(t, database, "gw-1").addFileActuator(off).start()
	m.awaitFleet(1)
	rollBack := snapshotDatabase(t, database)
	m.printed("actuators", "disable", "lab", "--reason", "direct access")
	m.eventually("the gateway has the note", func() bool {
		notes, _ := os.ReadFile(filepath.Join(m.cfg.Layout().Gateway("gw-1"), "erasures"))
		return len(notes) > 0
	})
	m.stop()
	rollBack()
	m.forgetAllButGateway()
	m.check(os.Remove(off)) // No check can tell that it was disabled.
	m.start().awaitInStatus("andon actuators disable lab")
	m.says(m.printed("status", "--all"), "lost entries", "andon actuators disable lab")
}

func TestCluster_DifferentActuatorsAreReported(t *testing.T) {
	t.Parallel()
	database := pgtest.URL(t)
	leader := newMember(t, database, "gw-1").addFileActuator(filepath.Join(t.TempDir(), "off")).start()
	standby := newMember(t, database, "gw-2").start()
	standby.awaitInStatus("different actuators (lab)")
	leader.says(leader.printed("status", "--all"), "different actuators")
	leader.says(leader.printed("actuators", "disable", "lab", "--reason", "direct access"), "different actuators")
	leader.stop()
	standby.awaitInStatus("no longer keeps actuator lab disabled")
	standby.eventually("it raises an alarm", func() bool { return standby.log.says("andon actuators disable lab") })
}
