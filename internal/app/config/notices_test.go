package config

import "testing"

func TestRedact_SecretsOfTheMailServer(t *testing.T) {
	t.Parallel()
	for name, secret := range map[string]bool{"password": true, "oauth.client_secret": true, "oauth.refresh_token": true, "oauth.client_id": false} {
		if got := Redact("control.notices.smtp."+name, "value"); (got == hidden) != secret {
			t.Errorf("%s is shown as %q", name, got)
		}
	}
}
