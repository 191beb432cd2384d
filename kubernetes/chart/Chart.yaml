apiVersion: v2
name: qvt
description: The version tracker for actor clusters. One tracker with SQLite, or several with your Redis.
version: 0.11.0
appVersion: 0.11.0
