resource: /resource/lab
name: basic
metrics:
  - {name: hours, unit: hour, function: sum, prices: {CHF: 1.25, POINT: 2}, class_prices: {external: {CHF: 3}}}
  - {name: shelves, unit: shelf, function: max, prices: {CHF: 4, POINT: 5}}
revenue: [/account/lab/revenue, /account/lab/points-used]
without_price: fail
---
resource: /resource/freezer
name: basic
metrics:
  - {name: racks, unit: rack-day, function: gauge, per: 86400000, prices: {CHF: 1}}
revenue: [/account/lab/revenue]
without_price: fail
