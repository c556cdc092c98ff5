package outcomes

// Models is what a signal traffic.calls says about its model besides the name. Gateways of 0.5 report none of it.
type Models struct {
	Derivative, Version string // as in correction.Request
	ServedVersion       string // the model that the response named

	// These describe the requested model, if the request went to a fallback with another base model.
	AskedModel, AskedDerivative, AskedVersion string
}

// AddTo adds the fields that are not empty to the data of a signal.
func (m *Models) AddTo(data map[string]string) {
	add := func(field, value string) {
		if value != "" {
			data[field] = value
		}
	}
	add("derivative", m.Derivative)
	add("version", m.Version)
	add("served_version", m.ServedVersion)
	add("asked_model", m.AskedModel)
	add("asked_derivative", m.AskedDerivative)
	add("asked_version", m.AskedVersion)
}

// DecodeModels is the reverse of Models.AddTo.
func DecodeModels(data map[string]string) Models {
	return Models{
		Derivative:      data["derivative"],
		Version:         data["version"],
		ServedVersion:   data["served_version"],
		AskedModel:      data["asked_model"],
		AskedDerivative: data["asked_derivative"],
		AskedVersion:    data["asked_version"],
	}
}
