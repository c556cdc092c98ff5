package settings_test

import (
	"testing"

	"andon/internal/gateway/settings"
)

// FuzzSettingsAmount checks that an accepted price is a number within its limits, and that an accepted size can be written back.
func FuzzSettingsAmount(f *testing.F) {
	for _, text := range []string{"2.50", " 1e-6 ", "", "1000001", "-1", "NaN", "0x10", "1_0", "32MiB", "1024 GiB", "1536B"} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var amount settings.Amount
		if amount.UnmarshalText(text) == nil {
			if dollars, given := amount.Dollars(); given != (amount != "") || !(dollars >= 0 && dollars <= 1e6) {
				t.Fatalf("%q is %v dollars", text, dollars)
			}
		}
		var size, again settings.Size
		if size.UnmarshalText(text) == nil && (size < 0 || again.UnmarshalText([]byte(size.String())) != nil || again != size) {
			t.Fatalf("%q is %d bytes, and is written as %s", text, size, size)
		}
	})
}
