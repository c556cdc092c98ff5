package console

import (
	"fmt"
	"math"
	"net/url"

	"andon/api"
)

// readUsage asks for usage figures. The query takes the filters of the request list, with since as
// a time, and by, slot and max_age.
func (v *visit) readUsage(query url.Values) (api.Usage, error) {
	return get[api.Usage](v, "/usage?"+query.Encode())
}

// dollars formats a cost. An unknown cost is a dash, and a small one is never rounded to zero.
func dollars(cost *float64) string {
	switch {
	case cost == nil:
		return "–"
	case *cost > 0 && *cost < 0.0001:
		return "<$0.0001"
	case *cost > 0 && *cost < 0.1:
		return fmt.Sprintf("$%.4f", *cost)
	}
	cents := int64(math.Round(*cost * 100))
	return fmt.Sprintf("$%s.%02d", number(cents/100), cents%100)
}
