package sim

import "net/http"

// namedErrors are the errors that the directive error accepts by name. Each has the form of one provider, whatever
// API the request uses.
var namedErrors = map[string]struct {
	status int
	body   string
}{
	// Groq, OpenRouter, Mistral and DeepSeek have withdrawn the model.
	"decommissioned": {400, `{"error":{"message":"Simulated error: the model is no longer offered.","type":"invalid_request_error","code":"model_decommissioned"}}`},
	"no-endpoints":   {404, `{"error":{"message":"Simulated error: No endpoints found for this model.","code":404}}`},
	"invalid-model":  {400, `{"object":"error","message":"Simulated error: Invalid model.","type":"invalid_model","param":null,"code":"1500"}`},
	"not-exist":      {400, `{"error":{"message":"Simulated error: Model Not Exist","type":"invalid_request_error","code":"invalid_request_error"}}`},

	// OpenRouter and Azure answer a caller's mistake with 404.
	"no-tools":    {404, `{"error":{"message":"Simulated error: No endpoints found that support tool use.","code":404}}`},
	"api-version": {404, `{"error":{"code":"404","message":"Resource not found"}}`},
}

// fail sends the error of a directive in place of a response.
func (c *call) fail(d *Directive) {
	named, isNamed := namedErrors[d.Error]
	if !isNamed && !d.Inside {
		c.refuse(d.Status, "")
		return
	}
	body := []byte(named.body)
	if !isNamed {
		body = c.wire.appendError(nil, d.Status, "", c.seq)
	}
	status := d.Status
	if d.Inside {
		status = http.StatusOK
	}
	c.ended(endComplete)
	c.send(status, typeJSON, body)
}
