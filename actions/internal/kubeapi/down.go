package kubeapi

import (
	"certbook/schema/advice"
	"certbook/schema/display"
)

// Warning returns the warning of a step that goes on although a request has failed with err. If the API server is down,
// all such warnings get the same summary, so that a person reads only one.
func Warning(text string, err error) string {
	if !isDown(err) {
		return text
	}
	return display.WithSummary(text, advice.SkippedWithoutAPI())
}
