package control

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"pgregory.net/rapid"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/operators"
	"andon/internal/control/state"
	"andon/internal/domain/people"
	"andon/internal/lib/testx/bubble"
)

// TestSessionsAndTokensAgainstAModel begins, uses, ends and expires sessions and tokens in
// any order, with restarts, and checks that exactly the valid ones are accepted.
func TestSessionsAndTokensAgainstAModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		w.passwd(w.token, passphrase)
		// Package rapid would ask a plain *testing.T for its deadline, which a bubble does not have.
		rapid.Check(struct{ *testing.T }{t}, func(rt *rapid.T) {
			type held struct {
				id, token, kind string
				seen, expires   time.Time
				ended           bool
			}
			var all []*held
			defer func() { // the next check starts without sessions and tokens
				for _, h := range all {
					if path := map[string]string{entry.KindAPI: "/tokens/", entry.KindSession: "/sessions/"}[h.kind]; !h.ended {
						w.send(w.token, "DELETE", path+h.id, "", nil)
					}
				}
			}()
			admits := func(h *held) bool {
				now := w.clock.Now()
				return !h.ended && now.Before(h.expires) && (h.kind == entry.KindAPI || now.Sub(h.seen) < people.DefaultSpan.Idle)
			}
			one := func(rt *rapid.T) *held {
				if len(all) == 0 {
					rt.Skip("there is none")
				}
				return all[rapid.IntRange(0, len(all)-1).Draw(rt, "which")]
			}
			rt.Repeat(map[string]func(*rapid.T){
				"log in": func(rt *rapid.T) {
					var s api.Session
					w.good("", "POST", "/session", login("ann", passphrase), &s)
					live := 0
					for _, h := range all { // a new session replaces the oldest one
						if h.kind == entry.KindSession && w.lasts(h.id) {
							live++
						}
					}
					if live >= operators.MaxSessions {
						rt.Fatalf("%d sessions last beside the new one", live)
					}
					for _, h := range all {
						if h.kind == entry.KindSession && !w.lasts(h.id) {
							h.ended = true
						}
					}
					all = append(all, &held{s.ID, s.Token, entry.KindSession, w.clock.Now(), s.ExpiresAt, false})
				},
				"make a token": func(rt *rapid.T) {
					life := rapid.SampledFrom([]string{"10m", "5h", "30d"}).Draw(rt, "life")
					var v api.Token
					if _, p, _ := w.send(w.token, "POST", "/tokens", `{"name":"x","roles":["administrator"],"scopes":["correction.*"],"expires_in":"`+life+`"}`, &v); p != nil {
						if p.Code != "too_many_api_tokens" {
							rt.Fatal(p)
						}
						return
					}
					all = append(all, &held{v.ID, v.Token, entry.KindAPI, w.clock.Now(), v.ExpiresAt, false})
				},
				"use": func(rt *rapid.T) {
					h := one(rt)
					status, p, _ := w.send(h.token, "GET", "/corrections", "", nil)
					if got := status == http.StatusOK; got != admits(h) {
						rt.Fatalf("%s: %v (%v), want %v", h.id, status, p, admits(h))
					}
					if status == http.StatusOK {
						h.seen = w.clock.Now()
					} else {
						h.ended = true
					}
				},
				"revoke": func(rt *rapid.T) {
					h := one(rt)
					path := "/tokens/"
					if h.kind == entry.KindSession {
						path = "/sessions/"
					}
					w.send(w.token, "DELETE", path+h.id, "", nil)
					h.ended = true
				},
				"wait": func(rt *rapid.T) {
					w.clock.advance(time.Duration(rapid.IntRange(1, 90).Draw(rt, "min")) * time.Minute)
				},
				"tidy": func(*rapid.T) { w.c.recordOnce(t.Context()) },
				"restart": func(rt *rapid.T) {
					w.restart()
					for _, h := range all { // an ended session stays ended
						if !admits(h) {
							if status, _, _ := w.send(h.token, "GET", "/corrections", "", nil); status == http.StatusOK {
								rt.Fatalf("%s is back", h.id)
							}
						}
					}
				},
			})
		})
	})
}

// lasts reports whether the state has a session.
func (w *world) lasts(id string) bool {
	return core.Read(w.c.Core, func(s *state.State) bool {
		return s.People.ByID[id] != nil
	})
}

// TestPeopleFilesThatAreDamaged checks that the control plane starts with any content of
// the private file, and that damaged content gives nobody access.
func TestPeopleFilesThatAreDamaged(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		for i, text := range []string{"", "{", `{"key":""}`, `{"key":"AAAA","passwords":{}}`, `{"key":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=","passwords":{"x":"$argon2id$v=19$m=4294967295,t=1,p=1$c29tZXNhbHQ$CTFhFdXPJO1aFaMaO6Mm5c8y7cJHAph8ArZWb2GRPPc"}}`, `{"other":1}`} {
			f := &operators.PeopleFile{}
			if err := f.Read([]byte(text)); err == nil {
				t.Errorf("%d: taken: %s", i, text)
			}
		}
		good := &operators.PeopleFile{}
		if err := good.Read([]byte(fmt.Sprintf(`{"key":%q,"passwords":{},"seen":{}}`, "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="))); err != nil {
			t.Error(err)
		}
		w.good(w.token, "GET", "/whoami", "", nil)
	})
}
