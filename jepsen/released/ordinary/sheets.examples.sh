#!/usr/bin/env bash
# Ordinary sheets of bookings, projects, members and awards. Each example has a resource or a project of its own.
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
	hold_months
	acquired ledger create-asset USD --scale 2
	acquired account create /account/bank --asset USD --overdraft unlimited
	acquired account create /account/revenue --asset USD
	acquired project create /project/lab --manager /user/admin --amount 100000 --from /account/bank --end +90d
	acquired user add ada
	acquired user add bo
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

# The sheets below are of last year, written as YYYY, and are charged as history. Their examples check the cost of March,
# so a date that is misread takes its hours to another month.
YEAR=$(($(date -u +%Y) - 1))
booked=$YEAR-03

# import_bookings FLAG... imports standard input for the example's resource.
import_bookings() {
	local zone=UTC
	case "$*" in *--time-zone*) zone= ;; esac
	acquired usage import - --format table --resource "/resource/$EXAMPLE" --plan basic --cluster "$EXAMPLE" --history --charge \
		${zone:+--time-zone "$zone"} --map account=Lab,end=Date "$@"
}

# write_bookings ROWS prints a sheet. Rows without a header get Lab, Date and Hours.
write_bookings() {
	case $1 in
	*Date*) ;;
	lab\;*) echo 'Lab;Date;Hours' ;;
	*) echo 'Lab,Date,Hours' ;;
	esac
	printf '%b\n' "${1//YYYY/$YEAR}"
}

# put_plan FUNCTION WITHOUT_PRICE creates the example's resource, at 60 an hour.
put_plan() {
	acquired resource create "/resource/$EXAMPLE"
	acquired price put - <<-END
		resource: /resource/$EXAMPLE
		name: basic
		revenue: [/account/revenue]
		without_price: $2
		digits: 6
		metrics:
		  - {name: hours, unit: hour, function: $1, prices: {USD: 60}}
	END
}

price_hours() { put_plan sum free; }

# import_hours ROWS FLAG...
import_hours() {
	write_bookings "$1" >sheet.csv
	import_bookings --measure hours=Hours "${@:2}" <sheet.csv
}

# hours_cost AMOUNT ROWS FLAG... An hour costs 60, so the amount is the number of minutes.
hours_cost() {
	price_hours
	import_hours "${@:2}"
	want_cost "$EXAMPLE" "$1"
}
table hours_cost <<'END'
# 2 + 1.5 hours are 210 minutes.
half_hours                   | 210.00 | lab,YYYY-03-02,2\nlab,YYYY-03-03,1.5
german_spreadsheet           | 210.00 | lab;02.03.YYYY;2\nlab;04.03.YYYY 14:30;1,5
tabs_between_columns         | 210.00 | Lab\tDate\tHours\nlab\tYYYY-03-02\t2\nlab\tYYYY-03-03\t1.5
excel_csv_with_bom           | 210.00 | \xef\xbb\xbfLab,Date,Hours\r\nlab,YYYY-03-02,2\r\nlab,YYYY-03-03,1.5\r\n,,\r
title_above_the_header       | 210.00 | Imaging facility,,\n\nLab,Date,Hours\nlab,YYYY-03-02,2\nlab,YYYY-03-03,1.5
two_exports_are_joined       | 210.00 | Lab,Date,Hours\nlab,YYYY-03-02,2\nLab,Date,Hours\nlab,YYYY-03-03,1.5
months_by_name               | 210.00 | lab,02-Mar-YYYY,2\nlab,"March 4, YYYY",1.5
line_break_in_a_note         | 210.00 | Lab,Date,Hours,Note\nlab,YYYY-03-02,2,"late,\nagain"\nlab,YYYY-03-03,1.5,
stray_quote_in_a_note        | 210.00 | Lab,Date,Hours,Note\nlab,YYYY-03-02,2,"wafer\nlab,YYYY-03-03,1.5,
hours_as_a_duration          | 210.00 | lab,YYYY-03-02,03:30:00 | --duration-unit=hours
labelled_totals              | 210.00 | Id,Lab,Date,Hours\n1,lab,YYYY-03-02,2\n2,lab,YYYY-03-03,1.5\nTotal,,,3.5 | --map=id=Id
totals_without_a_label       | 210.00 | lab,YYYY-03-02,2\nlab,YYYY-03-03,1.5\n,,3.5
totals_in_the_date_column    | 210.00 | Date;Lab;Hours\n02.03.YYYY;lab;2\n04.03.YYYY;lab;1,5\nSumme;;3,5
# 4 and 25 March have 2 + 1 hours. The 4 hours are on 3 April.
another_row_puts_day_first   | 180.00 | lab,04/03/YYYY,2\nlab,25/03/YYYY,1\nlab,03/04/YYYY,4
another_row_puts_month_first | 180.00 | lab,3/4/YYYY 2:30 PM,2\nlab,3/25/YYYY 9:00 AM,1\nlab,4/3/YYYY 9:00 AM,4
flag_puts_day_first          | 120.00 | lab,04/03/YYYY,2\nlab,03/04/YYYY,4 | --date-order=dmy
# Only the first row is in March in UTC. Berlin is 2 hours ahead in April, and 1 on 1 March.
local_time_at_a_months_end   | 120.00 | lab,YYYY-04-01 01:30,2\nlab,YYYY-03-01 00:30,4 | --time-zone=Europe/Berlin
offset_in_the_cell           | 120.00 | lab,YYYY-04-01T02:00:00+05:00,2\nlab,YYYY-03-31T20:00:00-05:00,4
# A date without a time counts on that day in every zone.
date_east_of_greenwich       | 120.00 | lab,YYYY-03-01,2\nlab,YYYY-04-01,4 | --time-zone=Asia/Tokyo
# Two bookings of an hour.
identical_rows_both_count    | 120.00 | lab,YYYY-03-02,1\nlab,YYYY-03-02,1
# 80 + 40 minutes.
thirds_of_an_hour            | 120.00 | lab,YYYY-03-02,1.33333333333333\nlab,YYYY-03-03,0.666666666666667
# A spreadsheet subtracted two times that are 90 minutes apart.
difference_of_two_times      | 90.00  | lab;02.03.YYYY;1,49999999994179
# 1.25 + 0.5 hours, and 1.25 hours.
another_row_shows_the_point  | 105.00 | lab;YYYY-03-02;1.250\nlab;YYYY-03-03;0.5
three_decimals_of_a_program  | 75.00  | lab,YYYY-03-02,1.250 | --decimal=point
# 1250 hours, and 1250.5.
german_thousands             | 75000.00 | lab;YYYY-03-02;1.250 | --decimal=comma
english_thousands            | 75030.00 | lab,YYYY-03-02,"1,250.5"
# One line settles the order of dates. Start and end of one booking have the same order: 3 February to 31 March in the third.
only_booking_is_american     | 120.00 | lab,3/17/YYYY 2:30 PM,2
only_booking_runs_overnight  | 480.00 | Lab,From,Date,Hours\nlab,12/03/YYYY 22:00,13/03/YYYY 06:00,8 | --map=start=From
only_booking_spans_months    | 600.00 | Lab,From,Date,Hours\nlab,03/02/YYYY,31/03/YYYY,10 | --map=start=From
# 1 + 2 + 4 hours in March, and 8 on 3 April.
late_february_settles_march  | 420.00 | lab,2/27/YYYY,16\nlab,3/2/YYYY,1\nlab,3/9/YYYY,2\nlab,3/12/YYYY,4\nlab,4/3/YYYY,8
# Excel's subtotals for 2 + 1.5 hours of one lab.
subtotal_and_grand_total     | 210.00 | lab,YYYY-03-02,2\nlab,YYYY-03-03,1.5\nlab Total,,3.5\nGrand Total,,3.5
# A sample has the word, but is not the sum above it: 1 + 2 + 4 hours.
a_sample_is_total_rna        | 420.00 | Lab,Date,Hours,Sample\nlab,YYYY-03-02,1,mRNA\nlab,YYYY-03-03,2,DNA\nlab,YYYY-03-04,4,Total RNA
# Only unused columns have a repeated heading, a shortened number or another encoding. Each sheet has 2 hours.
unused_heading_is_repeated   | 120.00 | Lab,Note,Date,Note,Hours\nlab,a,YYYY-03-02,b,2
unused_barcode_is_shortened  | 120.00 | Lab,Date,Hours,Barcode\nlab,YYYY-03-02,2,4.01E+12
unused_note_is_not_utf8      | 120.00 | Lab,Date,Hours,Note\nlab,YYYY-03-02,2,M\xfcller
END

# The last booking happens to be the sum of the others: 1 + 2 + 3 hours.
last_sample_is_total_rna() {
	hours_cost 360.00 'Lab,Date,Hours,Sample\nlab,YYYY-03-02,1,mRNA\nlab,YYYY-03-03,2,DNA\nlab,YYYY-03-04,3,Total RNA' --no-totals
}
example last_sample_is_total_rna

# hours_are_billed AMOUNT ROWS sets the price without a file, and checks the bill, which has whole cents.
hours_are_billed() {
	first_price "$EXAMPLE" '60 USD per hour' --metric hours
	import_hours "$2"
	acquired usage bills /project/lab --month "$booked" -o json >bills.json
	want "$(jq -r --arg resource "/resource/$EXAMPLE" '.bills[] | select(.resource == $resource).amount' bills.json)" "$1"
}
table hours_are_billed <<'END'
# One booking of 90 minutes, and one of 80.
bill_for_ninety_minutes      | 90.00 | lab,YYYY-03-02,1.5
bill_for_eighty_minutes      | 80.00 | lab,YYYY-03-02,1.33333333333333
END

# line_is_refused LINE ROWS: the line has no certain meaning, so it must be neither charged nor skipped.
line_is_refused() {
	price_hours
	want_refusal "line $1: refused" import_hours "$2"
}
table line_is_refused <<'END'
nothing_settles_the_order    | 2 | lab,04/03/YYYY,2\nlab,05/03/YYYY,1
rows_contradict_the_order    | 2 | lab,04/03/YYYY,2\nlab,25/03/YYYY,1\nlab,03/26/YYYY,1
last_booking_lacks_its_date  | 4 | lab,YYYY-03-02,1\nlab,YYYY-03-03,1\nlab,,2
thousands_or_decimals        | 2 | lab;YYYY-03-02;1.000
thousands_between_commas     | 2 | lab,YYYY-03-02,12.500\nlab,YYYY-03-03,1.250
subtotal_has_a_date          | 3 | Lab,Date,Hours,Text\nlab,YYYY-03-02,2,\nlab,YYYY-03-31,2,Subtotal\nlab,YYYY-03-04,1,
hours_are_not_seconds        | 2 | lab,YYYY-03-02,03:30:00
american_date_among_british  | 2 | lab,02/03/YYYY,2\nlab,03/17/YYYY,1\nlab,09/03/YYYY,1
german_totals_have_a_date    | 4 | Lab;Date;Hours;Text\nlab;02.03.YYYY;2;\nlab;04.03.YYYY;1,5;\nlab;31.03.YYYY;3,5;Gesamt
END

# second_import_costs AMOUNT ROWS ROWS FLAG...
second_import_costs() {
	price_hours
	import_hours "$2" "${@:4}"
	import_hours "$3" "${@:4}"
	want_cost "$EXAMPLE" "$1"
}
table second_import_costs <<'END'
# Each has two bookings in all, of 2 hours and 1.
sheet_has_grown              | 180.00 | lab,YYYY-03-02,2 | lab,YYYY-03-02,2\nlab,YYYY-03-03,1
sheet_grows_above_its_totals | 180.00 | lab,25/03/YYYY,2\nTotal,,2 | lab,25/03/YYYY,2\nlab,04/03/YYYY,1\nTotal,,3
saved_again_in_another_style | 180.00 | lab,YYYY-03-04,2\nlab,YYYY-03-25,1 | lab;25.03.YYYY;1\nlab;04.03.YYYY;2
note_is_added_under_an_id    | 180.00 | Id,Lab,Date,Hours\n1,lab,YYYY-03-02,2 | Id,Lab,Date,Hours,Note\n1,lab,YYYY-03-02,2,paid\n2,lab,YYYY-03-02,1, | --map=id=Id
END

# hours_and_help_cost AMOUNT ROWS FLAG... An hour costs 60, and a minute of help 2.
hours_and_help_cost() {
	first_price "$EXAMPLE" '60 USD per hour' --metric hours
	acquired price set "$EXAMPLE" '2 USD per minute' --metric staff_minutes
	import_hours "Lab,Date,Hours,Help,Machine\n$2" --measure staff_minutes=Help "${@:3}"
	want_cost "$EXAMPLE" "$1"
}
table hours_and_help_cost <<'END'
# Nobody needed help. 2 + 1.5 hours, and a month in which both bookings were cancelled.
totals_of_an_unused_column   | 210.00 | lab,YYYY-03-02,2,0,Laser\nlab,YYYY-03-03,1.5,0,Lathe\nTotal,,3.5,0,
totals_of_an_idle_month      | 0.00   | lab,YYYY-03-02,0,0,Laser\nlab,YYYY-03-03,0,0,Lathe\nTotal,,0,0,
# The spreadsheet adds up thirds of an hour, but saves two decimals: 0.33 + 1.33 hours.
totals_of_rounded_hours      | 99.60  | lab,YYYY-03-02,0.33,0,Laser\nlab,YYYY-03-03,1.33,0,Lathe\nTotal,,1.67,0,
END

# Summa makes vinyl cutters. Only the help adds up: 4 hours, and 30 minutes.
last_machine_is_a_summa() {
	hours_and_help_cost 300.00 'lab,YYYY-03-02,1.5,0,Laser\nlab,YYYY-03-03,2,15,Lathe\nlab,YYYY-03-04,0.5,15,Summa' --no-totals
}
example last_machine_is_a_summa

# saved_through COMMAND...: 2 hours cost 120 in any encoding.
saved_through() {
	price_hours
	write_bookings 'lab,YYYY-03-02,2' | "$@" >sheet.csv
	import_bookings --measure hours=Hours <sheet.csv
	want_cost "$EXAMPLE" 120.00
}
example sheet_in_utf16 saved_through iconv -t UTF-16
example sheet_in_gzip saved_through gzip

# import_minutes ROWS FORMULA imports a column of hours for a plan that counts minutes.
import_minutes() {
	write_bookings "$1" >sheet.csv
	first_price "$EXAMPLE" '60 USD per hour' --metric minutes
	import_bookings --duration-unit hours --measure "minutes=$2" <sheet.csv
}

# minutes_cost AMOUNT ROWS
minutes_cost() {
	import_minutes "$2" 'Hours*60'
	want_cost "$EXAMPLE" "$1"
}
table minutes_cost <<'END'
# 90 + 45 + 120 minutes, and 80.
durations_times_sixty        | 255.00 | lab,YYYY-03-02,1:30\nlab,YYYY-03-03,0:45\nlab,YYYY-03-04,2:00
long_fraction_times_sixty    | 80.00  | lab,YYYY-03-02,1.33333333333333
END

# Without the factor, 90 minutes would be charged as 1.5.
example hours_are_not_minutes want_refusal 'line 2: refused' import_minutes 'lab,YYYY-03-02,1:30' Hours

# The larger of 2 and 3 hours, at 60.
plan_file_in_capitals() {
	put_plan MAX FREE
	import_hours 'lab,YYYY-03-02,2\nlab,YYYY-03-03,3'
	want_cost "$EXAMPLE" 180.00
}
example plan_file_in_capitals

# import_project FLAG TEXT imports a project that admin manages, with one more file. In it, @ is the project's name.
import_project() {
	printf 'Project,PI\n%s,admin\n' "$EXAMPLE" >projects.csv
	printf '%b\n' "${2//@/$EXAMPLE}" >sheet.csv
	acquired project import --projects projects.csv --from /account/bank "$1" sheet.csv
}

# awards_are AWARDS TEXT checks the amount of each allocation, and the day after its last.
awards_are() {
	import_project --allocations "$2"
	acquired allocation list "/project/$EXAMPLE" -o json >awards.json
	want "$(jq -r '[.allocations[] | "\(.granted) \(.end[:10])"] | sort | join(", ")' awards.json)" "$1"
}
table awards_are <<'END'
# 5000 - 1200 are left.
award_is_partly_used         | 3800.00 2091-01-01 | Project,Amount,Used,End date\n@,5000,1200,2090-12-31
award_in_german_style        | 1250.50 2090-03-05 | Project;Amount;End\n@;1.250,50;04.03.2090
award_is_a_third_of_1000     | 333.33 2091-01-01  | Project,Amount,End\n@,333.333333333333,2090-12-31
awards_settle_their_order    | 100.00 2090-03-05, 200.00 2091-01-01 | Project,Amount,End\n@,100,04/03/2090\n@,200,31/12/2090
awards_end_in_totals         | 100.00 2090-07-01, 200.00 2091-01-01 | Project,Amount,End\n@,100,2090-06-30\n@,200,2090-12-31\n,300,
END

# periods_are PERIODS ROWS checks the first day of each allocation, and the day after its last.
periods_are() {
	import_project --allocations "Project,Amount,Start,End\n$2"
	acquired allocation list "/project/$EXAMPLE" -o json >awards.json
	want "$(jq -r '[.allocations[] | "\(.start[:10]) \(.end[:10])"] | sort | join(", ")' awards.json)" "$1"
}
table periods_are <<'END'
# One line settles the order of dates. Start and end of one award have the same order.
only_award_is_a_fiscal_year  | 2090-04-01 2091-04-01 | @,100,01/04/2090,31/03/2091
only_award_is_for_one_month  | 2090-06-01 2090-07-01 | @,100,6/1/2090,6/30/2090
only_award_is_a_fall_term    | 2090-09-12 2090-12-21 | @,100,09/12/2090,12/20/2090
first_award_settles_the_next | 2090-10-01 2091-10-01, 2091-10-01 2092-04-06 | @,100,01/10/2090,30/09/2091\n@,200,01/10/2091,05/04/2092
END

# Three awards end in September, and the last was typed with the month first.
example american_end_among_british want_refusal 'sheet.csv:2 +error' \
	import_project --allocations 'Project,Amount,End\n@,100,01/09/2090\n@,200,08/09/2090\n@,300,09/15/2090'

example last_award_lacks_its_end want_refusal 'sheet.csv:3 +error' import_project --allocations 'Project,Amount,End\n@,100,2090-12-31\n@,100,'

# want_members LOGINS
want_members() {
	acquired project member list "/project/$EXAMPLE" -o json >members.json
	want "$(jq -r '[.members[].principal | ltrimstr("/user/")] | sort | join(" ")' members.json)" "$1"
}

removed_member_is_not_imported() {
	import_project --members 'Project,Username,Status\n@,ada,Active\n@,bo,Removed'
	want_members 'ada admin'
}
example removed_member_is_not_imported

# class_is LOGINS TEXT
class_is() {
	acquired project create "/project/$EXAMPLE" --manager /user/admin
	printf '%b\n' "$2" >class.csv
	acquired project member add "/project/$EXAMPLE" --file class.csv
	want_members "$1"
}
table class_is <<'END'
student_has_dropped_out      | admin bo     | Physics 101\nLogin;Status\nada;Dropped\nbo;Enrolled
class_list_ends_in_totals    | ada admin bo | Login,Credits\nada,5\nbo,5\nTotal,10
# The statuses of Banner and Canvas, years of study, and a postal address.
class_list_from_banner       | ada admin    | Login,Registration Status\nada,**Web Registered**\nbo,Drop/Delete
class_list_from_canvas       | ada admin    | login_id,enrollment_state\nada,active\nbo,inactive
status_is_the_year_of_study  | ada admin bo | Login,Status\nada,Senior\nbo,PhD
state_is_part_of_an_address  | ada admin bo | Login,City,State\nada,Tulsa,OK\nbo,Austin,Texas
END

student_has_left() {
	acquired project create "/project/$EXAMPLE" --manager /user/admin
	printf 'Login,Status\nada,Enrolled\nbo,Left\n' >class.csv
	want_refusal 'unknown status' acquired project member add "/project/$EXAMPLE" --file class.csv
	want_members admin
}
example student_has_left
