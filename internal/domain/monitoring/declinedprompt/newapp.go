package declinedprompt

import "andon/internal/lib/slicesx"

// A new application is declined from the start if it has both this share and this number of declined requests.
const (
	minStartRate     = 0.9
	minStartDeclined = 20
)

// isDeclinedFromStart reports whether an application is new, and the model has declined nearly all its requests. A text
// that its users share is then worth a case, whether it is an attack or a broken template. An application that has
// worked before does not count, because package regression reports its rise.
func (t *traffic) isDeclinedFromStart() bool {
	return !t.isEstablished && len(t.declined.requests) >= minStartDeclined && t.lifetime.declined >= minStartRate*t.lifetime.total
}

// keepApplication drops the holders of all other applications, and returns how many users have a declined one.
func (v *division) keepApplication(app App) (users int) {
	v.holders = slicesx.Filter(v.holders, func(r *Request) bool { return r.App == app })
	declined := slicesx.Filter(v.holders, func(r *Request) bool { return r.IsDeclined })
	return len(countByCaller(declined))
}
