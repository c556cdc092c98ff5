package operators

import (
	"testing"
	"time"

	"andon/api"
)

func (f *fixture) addLink(token string) api.LogIn {
	f.t.Helper()
	return api.LogIn{Link: decode[api.LoginLink](f.send(token, "POST /session/link", nil)).Link}
}

func TestLink_WorksOnceAndForFiveMinutes(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	first := f.addLink(f.admin)
	second := f.addLink(f.admin)
	f.advance(linkFor - time.Second)
	session := decode[api.Session](f.send("", "POST /session", first))
	if session.Name != "ann" || !session.ProvedAt.IsZero() {
		t.Errorf("got %+v, want a session of ann that proves nothing", session)
	}
	f.send("", "POST /session", first).expect("used", "login_failed").saying("login link")
	f.advance(time.Second)
	f.send("", "POST /session", second).expect("expired", "login_failed").saying("login link")
}

func TestLink_EndsWithItsOperator(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	link := f.addLink(f.addOperator("bea", "viewer").Token)
	must(t, f.send(f.admin, "DELETE /operators/bea", nil).err)
	f.send("", "POST /session", link).expect("removed operator", "login_failed")
	if f.LocalLink("bea", false) != "" {
		t.Error("a removed operator gets a local link")
	}
}

func TestLocalLink_WorksOnlyOnThisMachine(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	link := api.LogIn{Link: f.LocalLink("ann", true)}
	f.advance(24 * time.Hour)
	f.addLink(f.admin) // This removes the links that have expired.
	for _, tc := range []struct{ name, remote, forwarded, want string }{
		{"this machine", "127.0.0.1:1", "", "ok"},
		{"this machine again", "[::1]:1", "", "ok"},
		{"another machine", "192.0.2.1:1", "", "login_failed"},
		{"through a local proxy", "127.0.0.1:1", "192.0.2.1", "login_failed"},
	} {
		r := f.newRequest("", "POST /session", link)
		r.RemoteAddr = tc.remote
		if tc.forwarded != "" {
			r.Header.Set("X-Forwarded-For", tc.forwarded)
		}
		f.serve(r).expect(tc.name, tc.want)
	}
}

func TestLink_UnusedOnesAreLimited(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.links.all = map[string]link{}
	for range mostLinks - 1 {
		_, hash := Secret(linkPrefix)
		f.links.all[hash] = link{until: f.now.Add(linkFor)}
	}
	f.addLink(f.admin)
	f.send(f.admin, "POST /session/link", nil).expect("one too many", "too_many_attempts")
	f.advance(linkFor)
	f.addLink(f.admin)
}

func TestLink_EndsWithTheLatestSingleSignOnSession(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	var latest api.Session
	for range 15 { // With so many, the order of the sessions in the state cannot hide a wrong choice.
		f.advance(time.Second)
		latest = f.startSSOSession("bea")
	}
	f.advance(time.Minute)
	f.startSSOSession("cem")
	linked := decode[api.Session](f.send("", "POST /session", f.addLink(latest.Token)))
	if !linked.ExpiresAt.Equal(latest.ExpiresAt) {
		t.Errorf("the session ends at %v, want %v", linked.ExpiresAt, latest.ExpiresAt)
	}
}
