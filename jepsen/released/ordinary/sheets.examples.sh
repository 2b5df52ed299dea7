#!/usr/bin/env bash
# Ordinary booking sheets with durations. Each example has a resource of its own, which /project/lab uses.
# shellcheck source=/dev/null
. "$(dirname "$0")/lib.sh"

# first_price RESOURCE PRICE FLAG... creates a resource with a price.
first_price() {
	acquired resource create "/resource/$1"
	acquired price set "$@" --revenue /account/revenue
}

# write_sheet HEADER ROW... writes sheet.csv, and gives each row an id, the lab and the present time.
write_sheet() {
	local row number=0
	booked=$(date -u +%FT%TZ)
	echo "Id,Lab,End,$1" >sheet.csv
	for row in "${@:2}"; do
		echo "$((++number)),lab,$booked,$row" >>sheet.csv
	done
}

# import_sheet RESOURCE FLAG...
import_sheet() {
	acquired usage import sheet.csv --format table --resource "/resource/$1" --plan basic --cluster "$1" --map id=Id,account=Lab,end=End "${@:2}"
}

# want_cost RESOURCE AMOUNT checks what the last sheet cost.
want_cost() {
	local cost
	cost=$(acquired usage report --resource "/resource/$1" --month "${booked:0:7}" -o json | jq '[.rows[].amount | tonumber] | add')
	want "$(LC_ALL=C printf %.2f "$cost")" "$2"
}

start_cluster
{
	acquired ledger create-asset USD --scale 2
	acquired account create /account/bank --asset USD --overdraft unlimited
	acquired account create /account/revenue --asset USD
	acquired project create /project/lab --manager /user/admin --amount 100000 --from /account/bank --end +90d
} >/dev/null

# One column has both durations and plain minutes: 90 + 45 + 120 minutes at 60 an hour.
minutes_are_mixed_with_durations() {
	first_price confocal '60 USD per hour' --metric minutes
	write_sheet Duration 01:30:00 45 02:00:00
	import_sheet confocal --measure minutes=Duration --duration-unit minutes
	want_cost confocal 255.00
}
example minutes_are_mixed_with_durations

# One flag serves two units, by a factor: 3.5 instrument hours at 40, and 45 minutes of help at 2.
hours_and_staff_minutes_share_a_sheet() {
	first_price sorter '40 USD per hour' --metric hours
	acquired price set sorter '2 USD per minute' --metric staff_minutes
	write_sheet Booked,Help 2:00,0:30 1:30,0:15
	import_sheet sorter --measure hours=Booked --measure 'staff_minutes=Help*60' --duration-unit hours
	want_cost sorter 230.00
}
example hours_and_staff_minutes_share_a_sheet

# The measure counts hours, although the price is per minute and the name does not say so: 2.25 hours are 135 minutes at 2.
hours_are_priced_per_minute() {
	acquired resource create /resource/laser
	cat >plan.yaml <<-END
		resource: /resource/laser
		name: basic
		revenue: [/account/revenue]
		without_price: free
		digits: 2
		metrics:
		  - {name: beam, unit: minute, measured_in: hours, function: sum, prices: {USD: 2}}
	END
	acquired price put plan.yaml
	write_sheet Duration 1:30 0:45
	import_sheet laser --measure beam=Duration --duration-unit hours
	want_cost laser 270.00
}
example hours_are_priced_per_minute

# A server of 60 cores costs 6 an hour, shared by core: 30 cores for 2 hours and 60 for 1.5 are 2.5 hours of it.
server_of_sixty_cores_is_priced_per_hour() {
	first_price server '6 USD per hour' --metric core_hours --per 60
	write_sheet Elapsed,Cores 02:00:00,30 01:30:00,60
	import_sheet server --measure 'core_hours=Elapsed*Cores' --duration-unit hours
	want_cost server 15.00
}
example server_of_sixty_cores_is_priced_per_hour

# Help is in plain minutes, but the sheet shows none as 0:00: 3.5 hours at 40, and 20 minutes at 2.
no_help_is_written_as_a_duration() {
	first_price cryostat '40 USD per hour' --metric hours
	acquired price set cryostat '2 USD per minute' --metric staff_minutes
	write_sheet Booked,Help 2:00,20 1:30,0:00
	import_sheet cryostat --measure hours=Booked --measure staff_minutes=Help --duration-unit hours
	want_cost cryostat 180.00
}
example no_help_is_written_as_a_duration
