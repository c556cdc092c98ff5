package entry

import "testing"

func TestRewordAlarm_BothWordingsAreOneAlarm(t *testing.T) {
	const subject = ", gateway gw-1"
	for _, r := range rewordedAlarms {
		for _, text := range []string{r.earlier, r.current} {
			if got := RewordAlarm(text + subject); got != r.current+subject {
				t.Errorf("%q became %q", text, got)
			}
		}
	}
}
