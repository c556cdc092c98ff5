package gateway

import "andon/internal/gateway/follow"

// encode returns v as JSON, for the bus and for files: see follow.Encode.
func encode(v any) ([]byte, error) { return follow.Encode(v) }
