package control

import (
	"path/filepath"
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/domain/people/passkey"
	"andon/internal/domain/people/passkey/passkeytest"
	"andon/internal/lib/testx/bubble"
)

func TestPasskey_StaysDeletedAfterARestore(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const origin = "https://andon.acme.example"
		file := filepath.Join(t.TempDir(), "revocations")
		w := newWorld(t, func(c *core.Config) {
			c.Revocations = file
			c.Passkeys = passkey.Verifier{}
			c.URL = origin
		})
		register := func(name string) (*passkeytest.Authenticator, api.Passkey) {
			token := w.hire(name, "responder").Token
			device := passkeytest.New(origin)
			var options api.PasskeyRegistration
			w.good(token, "POST", "/passkeys/registration", "", &options)
			var key api.Passkey
			w.good(token, "POST", "/passkeys", jsonText(device.Register("laptop", options)), &key)
			return device, key
		}
		sign := func(device *passkeytest.Authenticator) string {
			var options api.PasskeyChallenge
			w.good("", "POST", "/passkeys/challenge", "", &options)
			return jsonText(api.LogIn{Passkey: device.Sign(options)})
		}
		lost, key := register("bea")
		kept, _ := register("cem")
		used := sign(kept)
		w.good("", "POST", "/session", used, nil)

		w.clock = &clock{now: time.Now()}
		restore := w.backedUp(t)
		w.fails("passkey_refused", "", "POST", "/session", used)
		w.good(w.token, "DELETE", "/passkeys/"+key.ID+"?reason=lost", "", nil)
		w.clock.advance(time.Minute)
		restore()
		w.fails("passkey_refused", "", "POST", "/session", sign(lost))
		w.good("", "POST", "/session", sign(kept), nil)
	})
}

func TestPasskey_ThePasswordThatItReplacedStaysUnusableAfterARestore(t *testing.T) {
	t.Parallel()
	for _, isRequired := range []bool{true, false} {
		bubble.Run(t, func(t *testing.T) {
			const origin = "https://andon.acme.example"
			const password = "a heron counts nine spoons"
			file := filepath.Join(t.TempDir(), "revocations")
			hasOperators := false // Creating one would need a passkey.
			w := newWorld(t, func(c *core.Config) {
				c.Revocations = file
				c.Passkeys = passkey.Verifier{}
				c.URL = origin
				c.RequirePasskey = isRequired && hasOperators
			})
			token := w.hire("bea", "responder").Token
			w.passwd(token, password)
			w.passwd(w.hire("cem", "responder").Token, password)
			hasOperators = true
			w.clock = &clock{now: time.Now()}
			restore := w.backedUp(t)

			w.clock.advance(time.Minute)
			var session api.Session
			w.good("", "POST", "/session", login("bea", password), &session)
			var options api.PasskeyRegistration
			w.good(session.Token, "POST", "/passkeys/registration", "", &options)
			w.good(session.Token, "POST", "/passkeys", jsonText(passkeytest.New(origin).Register("laptop", options)), nil)
			w.clock.advance(time.Minute)
			restore()

			w.good("", "POST", "/session", login("cem", password), nil)
			if !isRequired {
				w.good("", "POST", "/session", login("bea", password), nil)
				return
			}
			w.fails("login_failed", "", "POST", "/session", login("bea", password))

			// A password that is newer than the lost passkey outlasts the next restore.
			w.clock.advance(time.Minute)
			w.passwd(token, password+" again")
			restore = w.backedUp(t)
			restore()
			w.good("", "POST", "/session", login("bea", password+" again"), nil)
		})
	}
}
