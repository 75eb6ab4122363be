package usage

import (
	"testing"
	"time"

	"github.com/quorate/quorate"
)

func TestThePastIsADay(t *testing.T) {
	var p Past
	start := time.Unix(1_700_000_000, 0)
	before := func(hours int, tenant quorate.TenantID) (int, bool) {
		return p.DayBefore(start.Add(time.Duration(hours) * time.Hour))(tenant)
	}
	p.Note(start, map[quorate.TenantID]int{1: 5})
	p.Note(start.Add(time.Minute), map[quorate.TenantID]int{1: 7})
	for hour := range 24 {
		if _, known := before(hour, 1); known {
			t.Errorf("after %d h, a day ago is known", hour)
		}
		p.Note(start.Add(time.Duration(hour+1)*time.Hour), nil)
	}
	if series, known := before(24, 1); !known || series != 7 {
		t.Errorf("a day ago: %d, %v", series, known)
	}
	if series, known := before(24, 2); !known || series != 0 {
		t.Errorf("a new tenant had %d, %v", series, known)
	}
	if series, known := before(25, 1); !known || series != 0 {
		t.Errorf("an hour later: %d, %v", series, known)
	}
}

func TestThePastRemembersTheLargestTenants(t *testing.T) {
	var p Past
	start, series := time.Unix(1_700_000_000, 0), make(map[quorate.TenantID]int)
	for i := range quorate.TenantID(maxPast + 10) {
		series[i] = int(i) + 1
	}
	p.Note(start, series)
	before := p.DayBefore(start.Add(24 * time.Hour))
	if _, known := before(9); known {
		t.Error("a small tenant is remembered")
	}
	if n, known := before(10); !known || n != 11 {
		t.Errorf("a large tenant had %d, %v", n, known)
	}
}

func TestTheFirstDayOf1970HasNoDayBefore(t *testing.T) {
	var p Past
	now := time.Unix(3600, 0)
	p.Note(now, map[quorate.TenantID]int{1: 5})
	if series, known := p.DayBefore(now)(1); known {
		t.Errorf("a day before, there were %d series", series)
	}
}
