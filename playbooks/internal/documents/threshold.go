package documents

import (
	"fmt"
	"slices"
	"time"

	"certbook/engine"
	"certbook/schema"
	"certbook/schema/display"
)

// shortThresholds warns of each value of renew_before with which a daily run would come too late. It is
// usually meant as months.
func shortThresholds(plan *engine.Plan) (warnings []string) {
	values := map[string]bool{}
	for _, host := range plan.Hosts {
		values[fmt.Sprint(host.Vars["renew_before"])] = true
	}
	for value := range values {
		if d, err := schema.ParseDuration(value); err == nil && d > 0 && d.Std() < 24*time.Hour {
			warnings = append(warnings, display.Message("certificates are only due %s before they expire (renew_before, --warn), which is less than a day; m means minutes: for two months, write 60d", value))
		}
	}
	slices.Sort(warnings)
	return warnings
}
