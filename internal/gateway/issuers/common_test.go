package issuers

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"andon/internal/gateway/issuers/issuertest"
	"andon/internal/gateway/settings"
)

func TestVerify_CognitoHasItsAudienceInClientID(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		token := r.issue(changes{"aud": nil, "client_id": issuertest.Audience})
		r.expect("by default", token, 401, "audience_claim")
		r.settings.AudienceClaim = "client_id"
		r.reload()
		r.expect("with the setting", token, 200, "")
		r.expect("another client", r.issue(changes{"client_id": "other"}), 401, "another audience (client_id)")
	})
}

func TestVerify_OktaNamesItsClientInCID(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		if caller, p := r.identify(r.issue(changes{"azp": nil, "cid": "batch"})); p != nil || caller.Key != "corp:batch" {
			t.Errorf("got %+v and %v", caller, p)
		}
	})
}

func TestVerify_FetchesANewKeyThatHasTheOldID(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		r.expect("the old key", r.issue(nil), 200, "")
		time.Sleep(demandInterval)
		r.key = issuertest.NewKey(r.key.ID)
		r.idp.Publish(r.key)
		r.expect("the new key", r.issue(changes{"sub": "user-2"}), 200, "")
	})
}

func TestVerify_OnlyARecentExpiryHasASender(t *testing.T) {
	runRig(t, nil, func(t *testing.T, r *rig) {
		for age, want := range map[time.Duration]bool{time.Hour: true, 365 * 24 * time.Hour: false} {
			_, refusal := r.Verify(t.Context(), r.issue(changes{"exp": time.Now().Add(-age).Unix()}), sender)
			if refusal.Problem == nil || (refusal.Sender != nil) != want {
				t.Errorf("after %s: got %+v", age, refusal)
			}
		}
	})
}

func TestCheckFiles_ReadsAByteOrderMark(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(file, append([]byte("\ufeff"), issuertest.EncodeKeys(issuertest.NewKey("a"))...), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := CheckFiles(&settings.Issuer{JWKSFile: file}); err != nil {
		t.Error(err)
	}
}
