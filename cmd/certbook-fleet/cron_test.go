package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCronWithBothKindsOfDaysIsSplit(t *testing.T) {
	for line, want := range map[string]string{
		"0 3 1 * MON": "0 3 1 * * | 0 3 * * MON",
		"CRON_TZ=Asia/Seoul 0 3 1,15 * 1-5 # pay": "CRON_TZ=Asia/Seoul 0 3 1,15 * * | CRON_TZ=Asia/Seoul 0 3 * * 1-5",
		"0 3 1 * MON 2040":                        "0 3 1 * * 2040 | 0 3 * * MON 2040",
		"30 0 3 1 * MON 2040":                     "30 0 3 1 * * 2040 | 30 0 3 * * MON 2040",
	} {
		assert.Equal(t, want, strings.Join(temporalCron(line), " | "))
	}
	for _, line := range []string{"0 3 * * MON", "0 3 1 * *", "0 3 */2 * MON", "@daily", "@every 2s", "nightly", " ", "TZ=UTC"} {
		assert.Equal(t, []string{line}, temporalCron(line))
	}
}
