package view

import (
	"slices"
	"time"
)

const (
	chartMonths = 13 // from this month to the same one next year
	chartHeight = 48 // of the highest column, in pixels; page.html has the same number
)

// expiryChart counts the clusters by the month in which they expire, in UTC.
type expiryChart struct {
	Columns []expiryColumn // the clusters that have expired, the months, and the clusters that expire later
	Unknown []FleetCluster
}

type expiryColumn struct {
	Title    string
	Year     int // 0 unless the column is the first of its year
	Clusters []FleetCluster
	Tone     string
	Height   int
}

// Top returns where the column begins in a picture of chartHeight.
func (c expiryColumn) Top() int { return chartHeight - c.Height }

func (d *FleetDocument) expiryChart() expiryChart {
	now := d.Time.UTC()
	columns := []expiryColumn{{Title: "Past"}}
	for i := range chartMonths {
		month := time.Date(now.Year(), now.Month()+time.Month(i), 1, 0, 0, 0, 0, time.UTC)
		column := expiryColumn{Title: month.Format("Jan")}
		if i == 0 || month.Month() == time.January {
			column.Year = month.Year()
		}
		columns = append(columns, column)
	}
	columns = append(columns, expiryColumn{Title: "Later"})

	chart := expiryChart{Columns: columns}
	most := 0
	for _, c := range slices.SortedStableFunc(slices.Values(d.Clusters), byExpiry) {
		if c.Expires.IsZero() {
			chart.Unknown = append(chart.Unknown, c)
			continue
		}
		column := &columns[0]
		if expires := c.Expires.UTC(); expires.After(now) {
			monthsAhead := 12*(expires.Year()-now.Year()) + int(expires.Month()-now.Month())
			column = &columns[1+min(monthsAhead, chartMonths)]
		}
		column.Clusters = append(column.Clusters, c)
		most = max(most, len(column.Clusters))
	}
	for i := range columns {
		if column := &columns[i]; column.Clusters != nil {
			column.Height = max(2, chartHeight*len(column.Clusters)/most)
			column.Tone = tone(column.Clusters...)
		}
	}
	columns[0].Tone = "bad"
	return chart
}
