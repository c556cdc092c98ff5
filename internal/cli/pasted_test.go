package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/cli/term"
)

// Output never contains the secret of a key that was given instead of its id.
func TestSecretOfAKeyIsNotRepeated(t *testing.T) {
	t.Parallel()
	const secret = "ak_Q7dkX2mZp0Rk3vTnB8sLw1YcHf6Jg9Ua4EeOi5NqSxM"
	key := filepath.Join(t.TempDir(), "emergency.key")
	runWith(t, term.Env{Args: []string{"emergency", "keygen", "-f", key}}).want(t, 0)
	for _, tc := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"block", "key=" + secret, "--reason", "r"}, 0, "in effect"},
		{[]string{"block", "--all", "--except", "key=" + secret, "--reason", "r", "--yes"}, 0, "in effect"},
		{[]string{"block", secret, "--reason", "r"}, 2, "key="},
		{[]string{"emergency", "sign", "--key", key, "--block", "--key-id", secret, "--reason", "r"}, 2, "id of the key"},
	} {
		r := accepted(t).run(t, tc.args...)
		r.want(t, tc.code, tc.says)
		if strings.Contains(r.out+r.err, secret) {
			t.Errorf("%s repeats the secret:\n%s%s", tc.args[0], r.out, r.err)
		}
	}
}
