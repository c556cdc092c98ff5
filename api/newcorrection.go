package api

import (
	"reflect"

	"andon/correction"
)

// NewCorrectionFrom returns the request that applies c. It leaves out the fields that only the
// control plane sets. The result shares slices, maps and pointers with c.
func NewCorrectionFrom(c correction.Correction) NewCorrection {
	var request NewCorrection
	from := reflect.ValueOf(c)
	for field, to := range reflect.ValueOf(&request).Elem().Fields() {
		if value := from.FieldByName(field.Name); value.IsValid() {
			to.Set(value)
		}
	}
	return request
}
