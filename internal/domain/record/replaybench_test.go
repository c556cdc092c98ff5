//go:build unix

package record

import (
	"syscall"
	"testing"
	"time"

	"andon/correction"
)

// BenchmarkPreviewMillion previews corrections with the largest number of recorded calls.
func BenchmarkPreviewMillion(b *testing.B) {
	r := million()
	b.Logf("%d records, %d profiles", r.Len(), len(r.table.byKey))
	for _, tc := range []struct{ name, text string }{
		{"stop", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["large"]},"reason":"x"}`},
		{"block users", `{"kind":"access","params":{"mode":"block"},"scope":{"users":["u-1","u-7","u-9"]},"reason":"x"}`},
		{"block network", `{"kind":"access","params":{"mode":"block"},"scope":{"ips":["17.0.0.0/11","18.0.64.0/18"]},"except":{"tiers":["paid"]},"reason":"x"}`},
		{"country or unknown", `{"kind":"access","params":{"mode":"block"},"scope":{"countries":["DE","FR"],"models":["small"],"unknown":"include"},"reason":"x"}`},
		{"expression", `{"kind":"access","params":{"mode":"block"},"scope":{"when":"tools_offered && country != \"US\" && output_tokens > 500"},"reason":"x"}`},
		{"clamp", `{"kind":"capability","params":{"clamp":{"output_tokens":200}},"scope":{"all":true},"reason":"x"}`},
		{"limit per user", `{"kind":"rate","params":{"metric":"requests","limit":10,"window":"1m","per":"user"},"scope":{"all":true},"reason":"x"}`},
		{"limit tokens", `{"kind":"rate","params":{"metric":"total_tokens","limit":100000,"window":"1h","per":"global"},"scope":{"all":true},"reason":"x"}`},
	} {
		c, err := correction.Parse([]byte(tc.text))
		if err != nil {
			b.Fatal(err)
		}
		b.Run(tc.name, func(b *testing.B) {
			before := cpuTime(b)
			for b.Loop() {
				got, err := r.Preview(c, nil, correction.At(noon))
				if err != nil || got.Recorded < MaxRequests*9/10 {
					b.Fatal(got, err)
				}
				b.ReportMetric(float64(got.Requests), "hits")
			}
			b.ReportMetric(float64((cpuTime(b)-before).Milliseconds())/float64(b.N), "cpu-ms/op")
		})
	}
}

// cpuTime returns the processor time of this process. On a shared machine, that is more
// reliable than elapsed time.
func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
