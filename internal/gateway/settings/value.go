package settings

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// Amount is an amount of US dollars from 0 to 1,000,000, as written in the file; "" means
// none.
type Amount string

func (a Amount) String() string { return string(a) }

// Dollars returns the amount, and whether there is one.
func (a Amount) Dollars() (float64, bool) {
	n, err := strconv.ParseFloat(string(a), 64)
	return n, err == nil
}

func (a Amount) optional() *float64 {
	if n, given := a.Dollars(); given {
		return &n
	}
	return nil
}

// UnmarshalText parses an amount.
func (a *Amount) UnmarshalText(text []byte) error {
	t := strings.TrimSpace(string(text))
	if t != "" {
		n, err := strconv.ParseFloat(t, 64)
		if err != nil || !(n >= 0 && n <= 1e6) || strings.ContainsAny(t, "xXpP_+") {
			return fmt.Errorf("%q is not an amount in US dollars; use a number from 0 to 1000000, such as 2.50", text)
		}
	}
	*a = Amount(t)
	return nil
}

// Size is a number of bytes: "32MiB", "512KiB", or a plain number.
type Size int64

var units = []struct {
	suffix string
	factor int64
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}}

func (s Size) String() string {
	for _, u := range units {
		if int64(s)%u.factor == 0 && s != 0 && u.factor > 1 {
			return strconv.FormatInt(int64(s)/u.factor, 10) + u.suffix
		}
	}
	return strconv.FormatInt(int64(s), 10)
}

// UnmarshalText parses a size.
func (s *Size) UnmarshalText(text []byte) error {
	t := strings.TrimSpace(string(text))
	factor := int64(1)
	for _, u := range units {
		if rest, ok := strings.CutSuffix(t, u.suffix); ok {
			t, factor = strings.TrimSpace(rest), u.factor
			break
		}
	}
	n, err := strconv.ParseInt(t, 10, 64)
	if err != nil || n < 0 || n > (1<<40)/factor {
		return fmt.Errorf("%q is not a size; use a number of bytes, or a whole number with KiB, MiB or GiB", text)
	}
	*s = Size(n * factor)
	return nil
}

// ParseNetwork parses a network such as 10.0.0.0/8. A single address becomes a network of one
// address.
func ParseNetwork(s string) (netip.Prefix, error) {
	if p, err := netip.ParsePrefix(s); err == nil {
		return p.Masked(), nil
	}
	a, err := netip.ParseAddr(s)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("%q is not an IP address or a network such as 10.0.0.0/8", s)
	}
	return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()), nil
}

// Networks parses a list of networks that was checked.
func Networks(list []string) []netip.Prefix {
	var out []netip.Prefix
	for _, s := range list {
		if p, err := ParseNetwork(s); err == nil {
			out = append(out, p)
		}
	}
	return out
}
